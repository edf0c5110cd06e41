// Checks on a standby whether a step could be started, without starting anything.
//
// The replicated file system is not mounted there. A check therefore says nothing against a step
// if it fails for a path that lies on that file system, or that drbdlinks may lead to it.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "daemon/config/service_settings.hpp"
#include "daemon/services/steps/program_slot.hpp"

namespace lockstep::services {

class step_check {
public:
    // `earlier`: the steps before it in its chain.
    step_check(service_step step, std::span<const service_step> earlier);

    // None: the files that obstacle() looks at suffice.
    std::optional<daemon::program> program() const;
    // Why the step could not start; empty if nothing is known against it. `end` is that of
    // program().
    std::string obstacle(const std::optional<program_slot::program_end>& end) const;
    // The agent cannot tell yet what the step needs.
    static bool is_undecided(const program_slot::program_end& end);

private:
    bool names_replicated_path(std::string_view text) const;
    bool may_need_data(const program_slot::program_end& end) const;

    service_step step_;
    std::vector<std::string> mounted_; // the directories of the earlier mount steps
    bool follows_links_ = false;
};

} // namespace lockstep::services
