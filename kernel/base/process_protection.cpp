#include "kernel/base/process_protection.hpp"

#include <fcntl.h>
#include <link.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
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
    const auto lock_object = [](dl_phdr_info* object, std::size_t /*size*/, void* /*context*/) {
        for (const auto& each : std::span(object->dlpi_phdr, object->dlpi_phnum)) {
            if (each.p_type == PT_LOAD && (each.p_flags & PF_W) == 0) {
                // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader reports numbers
                ::mlock(reinterpret_cast<const void*>(object->dlpi_addr + each.p_vaddr),
                        each.p_memsz);
            }
        }
        return 0;
    };
    ::dl_iterate_phdr(lock_object, nullptr);
}

unprotected_children::unprotected_children() {
    if (is_protected) {
        set_io_flusher(false);
        set_oom_exemption(false);
    }
}

unprotected_children::~unprotected_children() {
    if (is_protected) {
        set_io_flusher(true);
        set_oom_exemption(true);
    }
}

} // namespace lockstep
