// `lockstep shutdown`: stops all services where they run, and powers all nodes off. The last step
// of the change runs after the next boot, and starts the services again.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/apply_here.hpp"
#include "daemon/cli/lockstep_setup/transaction/session.hpp"

namespace lockstep::daemon {

result<> shut_cluster_down(const change_options& how, nlohmann::json& report);

struct mark_shutdown {
    static constexpr const char* name = "mark-shutdown";
    bool is_marked = true;

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(mark_shutdown, is_marked)
};

// Only a marked node obeys, so a change that goes on after a power failure switches nothing off.
struct power_off {
    static constexpr const char* name = "power-off";
    unsigned after_s = 5; // the driver stores its progress meanwhile

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(power_off, after_s)
};

// Ends the holds once a majority has lost its mark, or all online nodes have.
struct await_restart {
    static constexpr const char* name = "await-restart";
    std::vector<std::string> resources{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(await_restart, resources)
};

} // namespace lockstep::daemon
