// The state of a resource on this node, and all its transitions. Pure.
//
// After each change, placement::duty_of() names a goal, which is the event of that name. A demotion
// cannot be called off, so the states `demoting` and `demoted` only note the goal for later.
//
//   state      idle  promote    serve    demote
//   unknown    idle  promoting  serving  stopping
//   idle       =     promoting  serving  stopping
//   promoting  idle  =          serving  stopping
//   serving    idle  promoting  =        stopping
//   stopping   idle  promoting  serving  =
//   demoting   =     =          =        =
//   demoted    =     =          =        =
//   deferred   idle  promoting  serving  =
//   blocked    idle  promoting  serving  =
//
//   state      stopped   succeeded  refused   failed   secondary  due       retry
//   unknown    !         !          !         !        =          !         =
//   idle       !         !          !         !        =          !         =
//   promoting  !         !          !         !        =          !         =
//   serving    !         !          !         !        =          !         =
//   stopping   demoting  !          !         !        =          !         =
//   demoting   !         demoted    deferred  blocked  =          !         =
//   demoted    !         !          !         !        goal       goal      =
//   deferred   !         !          !         !        =          stopping  =
//   blocked    !         !          !         !        =          !         stopping
//
// "=" keeps the state, "!" cannot happen, and "goal" is the state of the noted goal.
// tests/unit/resources/resource_state_test.cpp reads this table.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <variant>

#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/placement/duty.hpp"

namespace lockstep::daemon {

enum class resource_goal : std::uint8_t { idle, promote, serve, demote };

enum class resource_event : std::uint8_t {
    // The goals, in their order.
    idle,
    promote,
    serve,
    demote,
    stopped, // the services have stopped, also those of the resources that need this one
    // The ends of the command that demotes.
    succeeded,
    refused, // during a planned move; udev opens a device for a moment after an unmount
    failed,
    secondary, // the engine reports that role
    due,       // the time limit of the state has passed
    retry,     // the pause after a failure has ended, or an administrator asks again
};

namespace resource_states {

// The engine has not reported yet. Services of an earlier daemon may still run.
struct unknown {};
// No service runs: the engine is Secondary, or a Primary that is cut off or has no record.
struct idle {};
// The arbiter is to get the Primary role for this node.
struct promoting {};
// The engine is Primary, and the services are to run as soon as the relations allow it.
struct serving {};
// The engine is Primary, and is demoted once the services have stopped.
struct stopping {};
// The command that demotes is running.
struct demoting {
    resource_goal goal = resource_goal::demote;
};
// That command has succeeded, but the engine still shows Primary. Its report may be under way, or
// drbdadm has promoted it again.
struct demoted {
    resource_goal goal = resource_goal::demote;
    arbiter::instant until = 0;
};
// The engine has refused the demotion, which is repeated at `until`.
struct deferred {
    arbiter::instant until = 0;
};
// The demotion has failed, and is not repeated before the pause after that failure ends.
struct blocked {};

} // namespace resource_states

class resource_state {
public:
    // None: the table says that the event cannot happen.
    std::optional<resource_state> after(resource_event event, arbiter::instant now) const;

    template <class State>
    bool is() const {
        return std::holds_alternative<State>(state_);
    }
    resource_goal goal() const;
    arbiter::instant time_limit() const; // arbiter::never: it has none
    std::string_view name() const;

private:
    using any_state =
        std::variant<resource_states::unknown, resource_states::idle, resource_states::promoting,
                     resource_states::serving, resource_states::stopping, resource_states::demoting,
                     resource_states::demoted, resource_states::deferred, resource_states::blocked>;

    static any_state state_for(resource_goal goal);
    any_state after_goal(resource_goal goal) const;

    any_state state_;
};

resource_goal goal_of(const placement::duty& due);

} // namespace lockstep::daemon
