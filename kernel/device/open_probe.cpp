#include "kernel/device/open_probe.hpp"

#include <cerrno>
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include "kernel/base/owned_fd.hpp"
#include "kernel/device/device_holders.hpp"

namespace lockstep::device {

static std::uint64_t own_bytes_read() {
    rusage used = {};
    ::getrusage(RUSAGE_SELF, &used);
    return static_cast<std::uint64_t>(used.ru_inblock) * 512;
}

static bool has_valid_page(int device, off_t offset) {
    void* const mapped = ::mmap(nullptr, 1, PROT_READ, MAP_SHARED, device, offset);
    if (mapped == MAP_FAILED) {
        return false;
    }
    unsigned char residency = 0;
    const bool is_valid = ::mincore(mapped, 1, &residency) == 0 && (residency & 1U) != 0;
    ::munmap(mapped, 1);
    return is_valid;
}

// A file system writes file data past the device's cache, so a page that stayed would become stale.
// A page whose read has failed may stay: it is never served, and it spares later probes a failure.
// Without `was_read`, the page may be that of a probe which was killed while it waited.
static void drop_probed_page(int device, off_t offset, bool was_read) {
    constexpr off_t folio_bytes_max = 65536;
    char byte = 0;
    if (was_read ? ::pread(device, &byte, 1, offset) == 1 : has_valid_page(device, offset)) {
        ::posix_fadvise(device, offset, folio_bytes_max, POSIX_FADV_DONTNEED);
    }
}

// Read-ahead skips a page that is in the cache, even if its read has failed. mincore() would not
// see such a page, and so would take every device with failing reads for closed.
probe_result probe_by_page_cache(const std::string& node, std::uint64_t offset) {
    if (is_mounted_here(node)) {
        return {}; // the usual case needs no read, so the disk can stay idle
    }
    constexpr int rounds = 3; // memory pressure may evict the page once
    const auto page_at = static_cast<off_t>(offset);
    probe_result found{.is_closed = true};
    for (int round = 1; round <= rounds && found.is_closed; ++round) {
        const owned_fd device(::open(node.c_str(), O_RDONLY | O_CLOEXEC));
        ::posix_fadvise(device.get(), 0, 0, POSIX_FADV_RANDOM);
        const std::uint64_t before = own_bytes_read();
        ::posix_fadvise(device.get(), page_at, 1, POSIX_FADV_WILLNEED);
        found.is_closed = own_bytes_read() != before;
        if (!found.is_closed || round == rounds) {
            drop_probed_page(device.get(), page_at, round > 1);
        }
        found.bytes_read += own_bytes_read() - before;
    }
    return found;
}

result<> drop_page_cache(const std::string& node) {
    const owned_fd device(::open(node.c_str(), O_RDONLY | O_CLOEXEC));
    if (!device.valid() || ::ioctl(device.get(), BLKFLSBUF, 0) != 0) {
        return fail_errno(errno, "cannot drop the page cache", node);
    }
    return {};
}

} // namespace lockstep::device
