// Opening a backing device, in a process of its own: the open of a frozen disk may never return.

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <fstream>
#include <string>

#include "kernel/host/discard_guarantee.hpp"
#include "kernel/host/keeper_operations.hpp"

namespace lockstep::host {

namespace {

// The device as it was found, for keeper_operations.hpp's table of values.
struct found_disk {
    std::uint64_t size_bytes = 0;
    unsigned logical_block_bytes = 512;
    bool can_discard = false;
    std::uint64_t discard_unit = 0;
    std::uint64_t discard_offset = 0;
    freed_blocks freed = freed_blocks::are_undefined;
    bool has_write_cache = true; // also a file, and a disk of unknown kind
    std::string identity; // "block:7:3", "file:64769:131074": the same for all names of one disk
};

// 0 if the kernel does not say.
std::uint64_t number_in(const std::string& path) {
    std::ifstream file(path);
    std::uint64_t value = 0;
    return file >> value ? value : 0;
}

// A partition has the queue of its disk.
std::string queue_directory(dev_t device) {
    const std::string own = sysfs_directory(device) / "";
    return own + (std::ifstream(own + "partition").good() ? "../queue/" : "queue/");
}

bool has_write_cache(dev_t device) {
    std::string mode;
    std::getline(std::ifstream(queue_directory(device) + "write_cache"), mode);
    return mode != "write through";
}

// The kernel punches a hole only into a disk that can write zeros by itself. Thin volumes and SATA
// disks can't, and are to be told to discard. Requests are no larger than an extent of the activity
// log: where that is less than a unit nothing would ever be freed.
void examine_discards(dev_t device, found_disk& facts) {
    const std::string own = sysfs_directory(device) / "";
    facts.freed = freed_blocks_of(own);
    const std::string queue = queue_directory(device);
    constexpr std::uint64_t unit_max = 4U << 20U;
    if (number_in(queue + "discard_max_bytes") == 0) {
        return;
    }
    if (number_in(queue + "write_zeroes_max_bytes") != 0) {
        facts.can_discard = true;
        return;
    }
    const std::uint64_t unit = std::max<std::uint64_t>(number_in(queue + "discard_granularity"),
                                                       facts.logical_block_bytes);
    if (unit <= unit_max && facts.freed == freed_blocks::read_as_zeroes) {
        facts.can_discard = true;
        facts.discard_unit = unit;
        facts.discard_offset = number_in(own + "discard_alignment") % unit;
    }
}

bool examine(int fd, const struct stat& what, found_disk& facts) {
    if (S_ISBLK(what.st_mode)) {
        int block = 0;
        if (::ioctl(fd, BLKGETSIZE64, &facts.size_bytes) != 0 ||
            ::ioctl(fd, BLKSSZGET, &block) != 0) {
            return false;
        }
        facts.logical_block_bytes = static_cast<unsigned>(block);
        examine_discards(what.st_rdev, facts);
        facts.has_write_cache = has_write_cache(what.st_rdev);
        facts.identity = "block:" + std::to_string(major(what.st_rdev)) + ":" +
                         std::to_string(minor(what.st_rdev));
        return true;
    }
    facts.size_bytes = static_cast<std::uint64_t>(what.st_size);
    facts.can_discard = true;
    facts.identity = "file:" + std::to_string(what.st_dev) + ":" + std::to_string(what.st_ino);
    return true;
}

int open_block_device(const char* path, int mode, bool exclusive) {
    if (exclusive) {
        return ::open(path, mode | O_DIRECT | O_EXCL | O_CLOEXEC);
    }
    // A metadata device that several resources share. That nobody else (a filesystem) has it can
    // still be seen; two engines looking at once see each other, so look again.
    for (int attempt = 0; attempt < 20; ++attempt) {
        const int probe = ::open(path, mode | O_EXCL | O_CLOEXEC);
        if (probe >= 0) {
            ::close(probe);
            return ::open(path, mode | O_DIRECT | O_CLOEXEC);
        }
        if (errno != EBUSY) {
            return -1;
        }
        ::usleep(25'000);
    }
    errno = EBUSY;
    return -1;
}

int open_file(const char* path, int mode, bool exclusive) {
    int fd = ::open(path, mode | O_DIRECT | O_CLOEXEC);
    if (fd < 0 && errno == EINVAL) { // a filesystem without direct I/O, such as older tmpfs
        fd = ::open(path, mode | O_CLOEXEC);
    }
    if (fd >= 0 && ::flock(fd, (exclusive ? LOCK_EX : LOCK_SH) | LOCK_NB) != 0) {
        ::close(fd);
        errno = EBUSY;
        return -1;
    }
    return fd;
}

std::string explanation(const std::string& path, int error) {
    std::string text = "cannot open " + path + ": " + std::strerror(error);
    if (error == EBUSY) {
        text += " (mounted, or claimed by another resource, LVM or md)";
    }
    return text;
}

} // namespace

void open_disk_operation(keeper_job& job) {
    const std::string& path = job.argument(0);
    const int mode = job.argument(1) == "read-only" ? O_RDONLY : O_RDWR;
    const bool exclusive = job.argument(2) != "shared";
    const bool files_allowed = job.argument(3) == "files";
    struct stat what = {};
    if (::stat(path.c_str(), &what) != 0) {
        const int error = errno;
        job.refuse(error, explanation(path, error));
        return;
    }
    const bool block = S_ISBLK(what.st_mode);
    if (!block && !(files_allowed && S_ISREG(what.st_mode))) {
        job.refuse(ENOTBLK, path + " is not a block device");
        return;
    }
    owned_fd fd(block ? open_block_device(path.c_str(), mode, exclusive)
                      : open_file(path.c_str(), mode, exclusive));
    found_disk facts;
    if (!fd.valid() || ::fstat(fd.get(), &what) != 0 || !examine(fd.get(), what, facts)) {
        const int error = errno;
        job.refuse(error, explanation(path, error));
        return;
    }
    job.add_value(std::to_string(facts.size_bytes));
    job.add_value(std::to_string(facts.logical_block_bytes));
    job.add_value(facts.can_discard ? "discard" : "");
    job.add_value(facts.identity);
    job.add_value(std::to_string(facts.discard_unit));
    job.add_value(std::to_string(facts.discard_offset));
    const bool zeroes_may_change = facts.freed == freed_blocks::change_when_allocated;
    job.add_value(zeroes_may_change ? "zeroes-may-change" : "");
    job.add_value(facts.has_write_cache ? "" : "write-through");
    if (zeroes_may_change) {
        job.log(log_severity::notice,
                path + " lies in a thin pool that does not zero new chunks: zeroes are written in "
                       "full, and discards free no space. To free space, use lvchange --zero y");
    }
    job.hand_over(std::move(fd));
}

void close_disk_operation(keeper_job& job) {
    if (const int discards = job.fd(1); discards >= 0) {
        char none = 0;
        ::shutdown(discards, SHUT_WR);
        while (::recv(discards, &none, sizeof none, 0) > 0) {
        }
    }
    job.close_fd(0);
}

} // namespace lockstep::host
