#include "daemon/resource/resource_state.hpp"

#include <array>

namespace lockstep::daemon {

namespace states = resource_states;

constexpr arbiter::instant demotion_repeated_after = 500'000'000;

resource_state::any_state resource_state::state_for(resource_goal goal) {
    constexpr std::array<any_state, 4> all = {states::idle{}, states::promoting{},
                                              states::serving{}, states::stopping{}};
    return all.at(static_cast<std::size_t>(goal));
}

resource_state::any_state resource_state::after_goal(resource_goal goal) const {
    if (is<states::demoting>()) {
        return states::demoting{goal};
    }
    if (is<states::demoted>()) {
        return states::demoted{goal, time_limit()};
    }
    return goal == resource_goal::demote && goal == this->goal() ? state_ : state_for(goal);
}

std::optional<resource_state> resource_state::after(resource_event event,
                                                    arbiter::instant now) const {
    const auto enter = [](any_state next, bool is_possible = true) {
        resource_state made;
        made.state_ = next;
        return is_possible ? std::optional(made) : std::nullopt;
    };
    const arbiter::instant soon = now + demotion_repeated_after;
    switch (event) {
    case resource_event::stopped:
        return enter(states::demoting{}, is<states::stopping>());
    case resource_event::succeeded:
        return enter(states::demoted{goal(), soon}, is<states::demoting>());
    case resource_event::refused:
        return enter(states::deferred{soon}, is<states::demoting>());
    case resource_event::failed:
        return enter(states::blocked{}, is<states::demoting>());
    case resource_event::secondary:
        return enter(is<states::demoted>() ? state_for(goal()) : state_);
    case resource_event::due:
        return enter(state_for(goal()), time_limit() != arbiter::never);
    case resource_event::retry:
        return enter(is<states::blocked>() ? states::stopping{} : state_);
    default:
        return enter(after_goal(static_cast<resource_goal>(event)));
    }
}

resource_goal resource_state::goal() const {
    if (const auto* const running = std::get_if<states::demoting>(&state_)) {
        return running->goal;
    }
    if (const auto* const ended = std::get_if<states::demoted>(&state_)) {
        return ended->goal;
    }
    return is<states::unknown>() || is<states::idle>() ? resource_goal::idle
           : is<states::promoting>()                   ? resource_goal::promote
           : is<states::serving>()                     ? resource_goal::serve
                                                       : resource_goal::demote;
}

arbiter::instant resource_state::time_limit() const {
    if (const auto* const ended = std::get_if<states::demoted>(&state_)) {
        return ended->until;
    }
    const auto* const waiting = std::get_if<states::deferred>(&state_);
    return waiting != nullptr ? waiting->until : arbiter::never;
}

std::string_view resource_state::name() const {
    constexpr std::array<std::string_view, std::variant_size_v<any_state>> names = {
        "unknown",  "idle",    "promoting", "serving", "stopping",
        "demoting", "demoted", "deferred",  "blocked"};
    return names.at(state_.index());
}

resource_goal goal_of(const placement::duty& due) {
    return due.want_primary ? resource_goal::promote
           : due.serve      ? resource_goal::serve
           : due.demote     ? resource_goal::demote
                            : resource_goal::idle;
}

} // namespace lockstep::daemon
