// Asks a fencing device for the power state of a node that runs, before the cluster trusts it.
#pragma once

#include <string>

#include "daemon/cli/lockstep_setup/apply_here.hpp"
#include "daemon/cli/lockstep_setup/transaction/json_fields.hpp"

namespace lockstep::daemon {

// It fails unless the device says that the node is on.
struct read_power_state {
    static constexpr const char* name = "read-power-state";
    using answer = std::string; // the address and the outlet that were asked; empty: unknown
    std::string node{};
    std::string statement{}; // for the section `fencing`

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(read_power_state, node, statement)
};

} // namespace lockstep::daemon
