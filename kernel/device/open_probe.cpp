#include "kernel/device/open_probe.hpp"

#include <cerrno>
#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::device {

static std::uint64_t own_bytes_read() {
    rusage used = {};
    ::getrusage(RUSAGE_SELF, &used);
    return static_cast<std::uint64_t>(used.ru_inblock) * 512;
}

// Read-ahead skips a page that is in the cache, even if its read has failed. mincore() would not
// see such a page, and so would take every device with failing reads for closed.
probe_result probe_by_page_cache(const std::string& node, std::uint64_t offset) {
    constexpr int rounds = 3; // memory pressure may evict the page once
    const auto page_at = static_cast<off_t>(offset);
    probe_result found{.is_closed = true};
    for (int round = 1; round <= rounds && found.is_closed; ++round) {
        const owned_fd device(::open(node.c_str(), O_RDONLY | O_CLOEXEC));
        ::posix_fadvise(device.get(), 0, 0, POSIX_FADV_RANDOM);
        const std::uint64_t before = own_bytes_read();
        ::posix_fadvise(device.get(), page_at, 1, POSIX_FADV_WILLNEED);
        found.is_closed = own_bytes_read() != before;
        // A user who opens the device just now must not keep our page.
        if (char byte = 0;
            found.is_closed && round == rounds && ::pread(device.get(), &byte, 1, page_at) == 1) {
            ::posix_fadvise(device.get(), page_at, ::getpagesize(), POSIX_FADV_DONTNEED);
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
