#include "daemon/supervision/fencing_outlook.hpp"

namespace lockstep::supervision {

fencing_outlook fencing_outlook_of(const std::string& target, const node_set& survivors,
                                   const std::map<node_id, node_health>& health) {
    fencing_outlook made{.is_complete = !survivors.empty(), .has_means = !survivors.empty()};
    for (const node_id each : survivors) {
        const auto reported = health.find(each);
        if (reported == health.end() || !reported->second.fencing.contains(target)) {
            made.is_complete = false;
            continue;
        }
        const fencing_means& means = reported->second.fencing.at(target);
        made.has_means &= means.has_own_method || !means.pacemaker_devices.empty();
        made.pacemaker_devices.insert(means.pacemaker_devices.begin(),
                                      means.pacemaker_devices.end());
    }
    return made;
}

} // namespace lockstep::supervision
