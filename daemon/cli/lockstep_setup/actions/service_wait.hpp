// The waits of a change for the services of resources.
#pragma once

#include <map>
#include <string>

#include "agent/status/cluster_status.hpp"
#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"
#include "daemon/config/resource_policy.hpp"

namespace lockstep::daemon {

// Until the services that ran before the change run again. It fails, with each node's reason, as
// soon as one of them is known to stay down.
struct await_services {
    static constexpr const char* name = "await-services";
    std::map<std::string, std::string> nodes{}; // where each resource ran
    std::uint32_t limit_s = 0;
    bool is_inverse = false; // its failure is then only a warning

    // The services that run now, and that `wanted` has.
    static await_services of(const status::cluster_status& cluster, const policies& wanted);
    change::action forward() const;
    change::action inverse() const;

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(await_services, nodes, limit_s, is_inverse)
};

// Until no node runs or stops a step of the resource.
struct await_stop {
    static constexpr const char* name = "await-stop";
    std::string resource{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(await_stop, resource)
};

} // namespace lockstep::daemon
