#include "daemon/lockstepd/health/cib_file_watch.hpp"

#include <sys/inotify.h>

#include <array>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::probes {

bool cib_file_watch::watch() {
    if (events_ != nullptr) {
        return true;
    }
    // A new file takes the place of the old one.
    owned_fd events(::inotify_init1(IN_CLOEXEC | IN_NONBLOCK));
    if (!events.valid() || ::inotify_add_watch(events.get(), "/var/lib/pacemaker/cib",
                                               IN_MOVED_TO | IN_CLOSE_WRITE) < 0) {
        return false;
    }
    events_ = std::make_unique<daemon::watched_descriptor>(loop_, events.release(), [this] {
        std::array<char, 4096> ignored;
        while (::read(events_->descriptor(), ignored.data(), ignored.size()) > 0) {
        }
        written_();
    });
    return true;
}

} // namespace lockstep::probes
