#include "agent/freeze/freeze_record.hpp"

#include <linux/fs.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cerrno>
#include <thread>

#include <fmt/format.h>

#include "kernel/base/private_lock.hpp"

namespace lockstep::freeze {

std::optional<freeze_record> freeze_record::lock(dev_t device, std::chrono::milliseconds patience) {
    freeze_record made;
    made.file_ = open_private_lock(fmt::format("freeze-{}:{}", major(device), minor(device)));
    const auto end = std::chrono::steady_clock::now() + patience;
    while (::flock(made.file_.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        if (std::chrono::steady_clock::now() >= end) {
            return std::nullopt;
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(5)); // flock has no timeout
    }
    return made;
}

bool freeze_record::is_abandoned() const {
    return ::lseek(file_.get(), 0, SEEK_END) > 0;
}

// A hole needs no room in /run.
void freeze_record::note(bool is_frozen) const {
    [[maybe_unused]] const int ignored = ::ftruncate(file_.get(), is_frozen ? 1 : 0);
}

int freeze_record::freeze(int directory) const {
    if (is_abandoned()) {
        thaw(directory);
    }
    note(true);
    if (::ioctl(directory, FIFREEZE, 0) == 0) {
        return 0;
    }
    const int code = errno;
    note(false);
    return code;
}

// EINVAL: the file system is not frozen.
void freeze_record::thaw(int directory) const {
    if (::ioctl(directory, FITHAW, 0) == 0 || errno == EINVAL) {
        note(false);
    }
}

} // namespace lockstep::freeze
