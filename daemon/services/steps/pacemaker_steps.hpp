// Describes the resources of Pacemaker's service as steps, so that a standby can check them as it
// checks its own services. These steps are never started. Pure.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "daemon/config/service_settings.hpp"

namespace lockstep::services {

struct pacemaker_primitive {
    std::string id;
    std::string agent; // "ocf:heartbeat:IPaddr2"
    // None: only Pacemaker knows them all. Then the agent must exist, but it is not validated.
    std::optional<std::map<std::string, std::string>> parameters{};
};

// Mounts and links come first, because the checks of the others must know of them.
std::vector<service_step> steps_for(std::span<const pacemaker_primitive> service);

// Under Pacemaker the declarations are meta attributes of any primitive of the service, because a
// change of a parameter would restart it.
std::map<std::string, std::string> meta_attributes_for(const service_declarations& declared);
void add_declarations(const std::map<std::string, std::string>& meta, service_declarations& into);

} // namespace lockstep::services
