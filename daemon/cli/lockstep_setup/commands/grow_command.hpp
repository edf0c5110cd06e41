// `lockstep grow`: enlarges the logical volumes, the device and the file system of a resource. A
// growth cannot be put back, so the plan checks all that it can.
#pragma once

#include <optional>
#include <string>

#include "daemon/cli/lockstep_setup/transaction/session.hpp"

namespace lockstep::daemon {

struct grow_options {
    change_options change;
    std::string resource;
    std::string size; // of each backing disk; empty: they have been enlarged already
    std::optional<unsigned> volume;
};

result<> grow_resource(const grow_options& how, nlohmann::json& report);

} // namespace lockstep::daemon
