// Refuses the commands that would act behind Pacemaker's back, and names its command instead.
#pragma once

#include <string>

#include "agent/daemon_client/request.hpp"
#include "daemon/core/cluster_health.hpp"

namespace lockstep::daemon {

bool is_managed_by_pacemaker(const local_resources& resources, const cluster_health& health,
                             const std::string& resource);

bool has_only_pacemaker_resources(const local_resources& resources, const cluster_health& health);

// Empty if the request may be carried out. `node` is the one that it names, or else this one.
std::string refusal_for_pacemaker(const local_resources& resources, const cluster_health& health,
                                  const request& what, const std::string& node);

} // namespace lockstep::daemon
