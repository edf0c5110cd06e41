#include "daemon/node/environment.hpp"

#include <ctime>

namespace lockstep::daemon {

std::string node_environment::own_name() const {
    const auto* const own = cluster.find(cluster.self);
    return own != nullptr ? own->name : std::string();
}

arbiter::instant boot_time() {
    timespec time = {};
    ::clock_gettime(CLOCK_BOOTTIME, &time);
    return static_cast<arbiter::instant>(time.tv_sec) * 1'000'000'000 +
           static_cast<arbiter::instant>(time.tv_nsec);
}

} // namespace lockstep::daemon
