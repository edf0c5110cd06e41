// The process that discards for one disk. io_uring can't before Linux 6.12, and the engine's loop
// must not wait for a disk.

#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdint>

#include "kernel/base/process_protection.hpp"
#include "kernel/host/backing_disk.hpp"
#include "kernel/host/discard_guarantee.hpp"
#include "kernel/host/keeper_operations.hpp"

namespace lockstep::host {

namespace {

constexpr std::size_t sample_bytes = 4096;

struct alignas(sample_bytes) sample {
    std::array<char, sample_bytes> bytes;
};

// Not every disk says the truth about what it returns afterwards, so it is looked at: at both ends.
bool reads_as_zeros(int disk, const discard_range& range) {
    static sample seen;
    const std::uint64_t last = range.offset + range.bytes - sample_bytes;
    for (const std::uint64_t at : {range.offset, last}) {
        if (::pread(disk, seen.bytes.data(), sample_bytes, static_cast<off_t>(at)) !=
                static_cast<ssize_t>(sample_bytes) ||
            std::any_of(seen.bytes.begin(), seen.bytes.end(), [](char one) { return one != 0; })) {
            return false;
        }
    }
    return true;
}

// lvchange can switch the zeroing of a pool off while the disk is attached.
class zeroing_watch {
public:
    bool has_stopped(int disk) {
        const auto now = std::chrono::steady_clock::now();
        struct stat found = {};
        if (!has_stopped_ && now >= next_look_ && ::fstat(disk, &found) == 0) {
            next_look_ = now + std::chrono::seconds(1);
            has_stopped_ = freed_blocks_of(sysfs_directory(found.st_rdev)) ==
                           freed_blocks::change_when_allocated;
        }
        return has_stopped_;
    }

private:
    std::chrono::steady_clock::time_point next_look_;
    bool has_stopped_ = false;
};

int discard(int disk, const discard_range& range) {
    std::uint64_t words[2] = {range.offset, range.bytes};
    if (::ioctl(disk, BLKDISCARD, words) != 0) {
        return errno;
    }
    return range.bytes < sample_bytes || reads_as_zeros(disk, range) ? 0 : ENODATA;
}

} // namespace

void discard_server_operation(keeper_job& job) {
    protect_process();
    const int disk = job.fd(0);
    const int engine = job.fd(1);
    zeroing_watch zeroing;
    discard_range range;
    while (::recv(engine, &range, sizeof range, 0) == static_cast<ssize_t>(sizeof range)) {
        const std::int32_t error = zeroing.has_stopped(disk) ? ENODATA : discard(disk, range);
        if (error == ENODATA) {
            job.log(log_severity::notice, job.argument(0) +
                                              ": discarded blocks do not read as zeros: from now "
                                              "on zeros are written instead, and free no space");
        }
        if (::send(engine, &error, sizeof error, MSG_NOSIGNAL) < 0) {
            break;
        }
    }
    // Before the socket, whose end says that nothing here holds the disk any more.
    job.close_fd(0);
}

} // namespace lockstep::host
