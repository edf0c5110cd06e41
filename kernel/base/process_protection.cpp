#include "kernel/base/process_protection.hpp"

#include <fcntl.h>
#include <link.h>
#include <malloc.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>

#include "kernel/base/owned_fd.hpp"

namespace lockstep {

namespace {

bool is_protected = false;

bool set_io_flusher(bool on) {
    return ::prctl(PR_SET_IO_FLUSHER, on ? 1 : 0, 0, 0, 0) == 0;
}

bool set_oom_exemption(bool on) {
    const std::string_view score = on ? "-1000" : "0";
    const owned_fd file(::open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC));
    return file.valid() && ::write(file.get(), score.data(), score.size()) > 0;
}

template <class T>
T* at_address(std::uintptr_t address) {
    return reinterpret_cast<T*>(address); // NOLINT(performance-no-int-to-ptr): the loader's numbers
}

bool is_read_only(const ElfW(Phdr) & segment) {
    return segment.p_type == PT_LOAD && (segment.p_flags & PF_W) == 0;
}

std::uintptr_t dynamic_entry(const dl_phdr_info& object, int tag) {
    for (const auto& each : std::span(object.dlpi_phdr, object.dlpi_phnum)) {
        for (const auto* entry = at_address<ElfW(Dyn)>(object.dlpi_addr + each.p_vaddr);
             each.p_type == PT_DYNAMIC && entry->d_tag != DT_NULL; ++entry) {
            if (entry->d_tag == tag) {
                return entry->d_un.d_ptr;
            }
        }
    }
    return 0;
}

// Only the start of a program reads its relocation tables, and OpenSSL's take half a MiB.
int release_relocations(dl_phdr_info* object, std::size_t /*size*/, void* /*context*/) {
    const auto page = static_cast<std::uintptr_t>(::getpagesize());
    const std::uintptr_t table = dynamic_entry(*object, DT_RELA);
    const std::uintptr_t begin = (table + page - 1) / page * page;
    const std::uintptr_t end = (table + dynamic_entry(*object, DT_RELASZ)) / page * page;
    for (const auto& each : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
        const std::uintptr_t start = object->dlpi_addr + each.p_vaddr;
        if (is_read_only(each) && start <= begin && begin < end && end <= start + each.p_memsz) {
            ::munlock(at_address<void>(begin), end - begin);
            ::madvise(at_address<void>(begin), end - begin, MADV_DONTNEED);
        }
    }
    return 0;
}

int lock_segments(dl_phdr_info* object, std::size_t size, void* context) {
    for (const auto& each : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
        if (is_read_only(each)) {
            ::mlock(at_address<void>(object->dlpi_addr + each.p_vaddr), each.p_memsz);
        }
    }
    return release_relocations(object, size, context);
}

} // namespace

std::vector<std::string> protect_process() {
    std::vector<std::string> missing;
    const auto note = [&missing](const std::string& what) {
        missing.push_back(what + ": " + std::strerror(errno));
    };
    // Pages are locked as they are touched: what is never used costs nothing.
    if (::mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) != 0) {
        note("memory is not locked (ulimit -l, or CAP_IPC_LOCK)");
    }
    ::dl_iterate_phdr(release_relocations, nullptr);
    if (!set_io_flusher(true)) {
        note("memory allocations may wait for I/O (no CAP_SYS_RESOURCE, or Linux < 5.6)");
    }
    if (!set_oom_exemption(true)) {
        note("the OOM killer may choose this process");
    }
    is_protected = true;
    return missing;
}

void lock_code() {
    ::dl_iterate_phdr(lock_segments, nullptr);
}

void release_free_heap() {
    const std::size_t bytes = ::mallinfo2().arena;
    const char* const heap = static_cast<const char*>(::sbrk(0)) - bytes;
    if (is_protected && bytes != 0) {
        ::munlock(heap, bytes);
        ::malloc_trim(0);
        ::mlock2(heap, ::mallinfo2().arena, MLOCK_ONFAULT);
    }
}

void give_up_protection() {
    if (is_protected) {
        set_io_flusher(false);
        set_oom_exemption(false);
    }
}

} // namespace lockstep
