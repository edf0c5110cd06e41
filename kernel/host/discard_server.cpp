// The process that discards for one disk. io_uring can't before Linux 6.12, and the engine's loop
// must not wait for a disk.

#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>

#include "kernel/base/process_protection.hpp"
#include "kernel/host/backing_disk.hpp"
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
    discard_range range;
    while (::recv(engine, &range, sizeof range, 0) == static_cast<ssize_t>(sizeof range)) {
        const std::int32_t error = discard(disk, range);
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
