// The resource as it is on this node, and what changes it. Our own engine is asked directly,
// without another process; the in-kernel DRBD through the original drbdsetup. What changes
// something goes through drbdadm in both cases.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/config/tree.hpp"
#include "kernel/base/owned_fd.hpp"
#include "ocf/call.hpp"
#include "ocf/configuration.hpp"
#include "ocf/course.hpp"
#include "ocf/resource_state.hpp"

namespace lockstep::ocf {

// Of DRBD as it is on this node; what Lockstep is compatible with where the kernel has none.
config::version_numbers driver_version();

struct program_end {
    int code = 0; // of no exit: 20
    std::string output;
    complaint said;
};

// Ends with it whatever it has started, at the limit and when the agent itself is killed.
program_end run_program(const std::vector<std::string>& words, std::chrono::milliseconds limit,
                        const std::vector<std::string>& more_environment = {});

class resource_tools {
public:
    // No configuration: it can't be read, and what runs is stopped without it.
    resource_tools(const call& how, std::optional<configured_resource> configured)
        : how_(how), its_(std::move(configured)) {}

    // An error: something runs, and does not answer.
    result<resource_state> look() const;

    // A pidfd. It is invalid if there is no engine of Lockstep.
    owned_fd open_engine() const { return open_process("lockstep-engine"); }
    // False: the pidfd is invalid.
    bool kill_engine(const owned_fd& engine, bool with_keeper) const;
    // A keeper that outlasts its engine would block the next start. False: none was left.
    bool kill_leftover_keeper(std::chrono::milliseconds patience) const;

    deed_end carry_out(deed what, const resource_state& now, std::chrono::milliseconds limit) const;

    // A command of drbdadm for this resource.
    deed_end drbdadm(const std::vector<std::string>& command,
                     std::chrono::milliseconds limit) const;

private:
    owned_fd open_process(std::string_view name) const;
    result<resource_state> look_at_kernel() const;
    std::optional<std::string> peer() const;

    const call& how_;
    const std::optional<configured_resource> its_;
};

} // namespace lockstep::ocf
