// What a node does when its services do not stop, or its engine refuses the demotion, so that
// another node can take over. It demotes the engine by force itself. lockstepd's health checks
// carry out the later stages. Sans I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "daemon/arbiter/trouble.hpp"
#include "daemon/resource/engine_driver.hpp"
#include "daemon/resource/node_situation.hpp"
#include "daemon/resource/resource_state.hpp"

namespace lockstep::daemon {

enum class escalation : std::uint8_t {
    none,
    forced_demotion,
    kill_engine,
    watchdog, // this node has no majority that could fence it
    fencing,
};

class stop_escalation {
public:
    struct calls {
        std::function<void(arbiter::trouble::force)> demotion_begins;
        std::function<void()> demotion_ended;
    };

    stop_escalation(node_situation& node, engine_driver& driver, const resource_state& state,
                    std::string resource, calls owner);

    // The resource is free, or serves again. Either ends an escalation.
    void settled(bool is_serving);
    // Does nothing unless the resource has served here since it was last free.
    void escalate(bool is_engine_primary);

    escalation stage() const { return stage_; }

private:
    bool must_step_down() const { return state_.goal() == resource_goal::demote; }
    void demote_by_force(const result<std::string>& synced);

    node_situation& node_;
    engine_driver& driver_;
    const resource_state& state_;
    const std::string resource_;
    const calls owner_;
    escalation stage_ = escalation::none;
    bool has_served_ = false;
};

} // namespace lockstep::daemon
