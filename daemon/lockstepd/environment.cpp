#include "daemon/lockstepd/environment.hpp"

#include <ctime>

namespace lockstep::daemon {

std::string node_environment::own_name() const {
    const auto* const own = cluster.find(cluster.self);
    return own != nullptr ? own->name : std::string();
}

std::string node_environment::refusal_for_old_members(const arbiter::ledger& book) const {
    std::string names;
    for (const arbiter::node_id each :
         book.members_older_than(arbiter::codec_format_of_relations)) {
        names += (names.empty() ? "" : ", ") + cluster.name_of(each);
    }
    return names.empty() ? names
                         : "this command needs lockstepd 0.3.0 or later on all online nodes: "
                           "upgrade " +
                               names;
}

arbiter::instant boot_time() {
    timespec time = {};
    ::clock_gettime(CLOCK_BOOTTIME, &time);
    return static_cast<arbiter::instant>(time.tv_sec) * 1'000'000'000 +
           static_cast<arbiter::instant>(time.tv_nsec);
}

} // namespace lockstep::daemon
