#include "daemon/cli/doctor/setup.hpp"

namespace lockstep::doctor {

manager manager_of(const setup& all, const config::resource& resource) {
    if (all.pacemaker && all.pacemaker->clone_of(resource.name) != nullptr) {
        return manager::pacemaker;
    }
    return all.by_lockstepd.contains(resource.name) ? manager::lockstepd : manager::people;
}

bool is_managed(const setup& all, const config::resource& resource) {
    return !resource.ignored && manager_of(all, resource) != manager::people;
}

} // namespace lockstep::doctor
