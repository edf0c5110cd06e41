// Runs `lockstep-setup apply-here`, so that the daemon never waits for the configuration files.
// The actions are those of daemon/cli/lockstep_setup/apply_here.hpp.
#pragma once

#include <deque>
#include <functional>
#include <string>

#include "daemon/config/version.hpp"
#include "daemon/lockstepd/environment.hpp"
#include "daemon/services/steps/program_slot.hpp"

namespace lockstep::daemon {

// It completes an interrupted installation, and waits for that.
installed_version find_installed_version(const daemon_settings& settings);
result<apply::version> load_installed_version(const daemon_settings& settings);

class apply_helper {
public:
    // It gets the program's output, or why the program has failed.
    using on_end = std::function<void(const result<std::string>&)>;

    apply_helper(const node_environment& env, std::string action)
        : env_(env), action_(std::move(action)), slot_(env.loop, std::size_t{64} << 20U) {}

    // The programs run one after the other. `ended` is called by the loop.
    void run(std::string input, const on_end& ended);
    bool is_running() const { return !jobs_.empty(); }

private:
    void run_first();

    const node_environment& env_;
    const std::string action_;
    std::deque<std::pair<std::string, std::vector<on_end>>> jobs_; // the first is under way
    services::program_slot slot_;
};

} // namespace lockstep::daemon
