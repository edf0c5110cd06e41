// /etc/lockstep/services/RESOURCE.json: what `lockstep add` has set up on a node for a service.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json.hpp>

namespace lockstep::recipe {

struct service_manifest {
    std::vector<std::string> files{};
    std::vector<std::string> disabled{};
    std::vector<std::string> packages{};

    NLOHMANN_DEFINE_TYPE_INTRUSIVE_WITH_DEFAULT(service_manifest, files, disabled, packages)
};

} // namespace lockstep::recipe
