// The part of local_resource that gives up the Primary role: planned moves, the demotion, and its
// escalation.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/resource/local_resource.hpp"

namespace lockstep::daemon {

using arbiter::never;
using services::chain_state;

constexpr arbiter::instant demotion_repeated_after = 500'000'000;

bool local_resource::is_healthy() const {
    return engine_->running && !engine_->lacks_quorum && trouble().empty();
}

// A group stays as a whole if one of its resources has cancelled a move.
bool local_resource::is_kept() const {
    return move_.is_cancelled() ||
           (node_.relations.cancelled_partner(*this) != nullptr && engine_ && is_healthy());
}

std::string local_resource::cancelled_move() const {
    return move_.is_cancelled() || !is_kept() || !is_serving()
               ? move_.cancellation()
               : node_.relations.cancelled_partner(*this)->move_.cancellation();
}

std::string local_resource::reason_to_stay() const {
    if (!node_.is_shutting_down || !duty_.demote) {
        return cancelled_move();
    }
    if (const auto* const first =
            waits_for_dependents_ ? node_.relations.stops_first(*this) : nullptr) {
        return first->reason_to_stay();
    }
    // The shutdown also stops the users of a device without services, and a peer may take over
    // then.
    const bool awaits_users = terms_.policy.services.empty() && is_automatic() &&
                              record() != nullptr && engine_->connected;
    const bool has_failed = could_not_step_down_ || services().state == chain_state::failed;
    return has_failed && !awaits_users && escalated_ == escalation::none ? trouble_ : "";
}

// Without services, whoever has the device open is its rightful user, and the move waits for them.
bool local_resource::is_planned_move() const {
    const placement::rule because = chosen().because;
    return duty_.demote && is_healthy_primary() && !terms_.policy.services.empty() &&
           (because == placement::rule::moved || because == placement::rule::back ||
            because == placement::rule::with || because == placement::rule::apart ||
            leaving() != departure::none || !demoting_.empty());
}

void local_resource::follow_planned_move() {
    if (!is_healthy_primary() ||
        (move_.is_cancelled() && node_.relations.has_failed_parent(*this))) {
        move_.reset();
    }
    const std::string moving = decision().moving.empty() ? name() : decision().moving;
    if (const auto* const recorded = node_.arbiter.book().committed_resource(moving);
        recorded != nullptr && move_.follow(*recorded) && recorded->primary == node_.self) {
        node_.arbiter.book().propose(moving, arbiter::claim{false, false});
    }
}

void local_resource::cancel_move(const std::string& because) {
    if (demoting_.empty()) {
        move_.cancel(because);
        node_.ports.problem(fmt::format("resource {}: {}", name(), move_.cancellation()));
    }
    for (const asker who : std::exchange(demoting_, {})) {
        node_.ports.refuse(who, because);
    }
    services_.repeat();
    look();
}

// A node that became eligible now would start its services again, and never reach their stop-limit.
bool local_resource::is_giving_up() const {
    const chain_state services = services_.facts().state;
    const bool group_is_leaving = !decision().follows.empty() && chosen().node != node_.self;
    return group_is_leaving ||
           (duty_.demote && (waits_for_dependents_ || services == chain_state::looking ||
                             services == chain_state::stopping || is_stepping_down_ ||
                             escalated_ == escalation::forced_demotion));
}

// A move may be called off while the demotion is under way, or before the engine has reported it.
bool local_resource::awaits_demotion() {
    const bool is_unreported = node_.ports.now() < demotion_shows_by_;
    if (is_unreported) {
        wake_at(demote_again_at_, demotion_shows_by_);
    }
    return is_stepping_down_ || is_unreported;
}

void local_resource::step_down() {
    if (std::exchange(is_stepping_down_, true)) {
        return;
    }
    if (demoting_.empty()) {
        node_.arbiter.steps_down(name(), true);
    } else {
        node_.arbiter.steps_down_by_hand(name());
    }
    driver_.run(engines::command::demote,
                [this](const engines::command_end& how) { stepped_down(how); });
}

void local_resource::stepped_down(const engines::command_end& how) {
    is_stepping_down_ = false;
    if (how.good()) {
        demotion_shows_by_ = is_serving() ? node_.ports.now() + demotion_repeated_after : 0;
        node_.arbiter.demoted(name()); // the engine says so itself, unless it is Primary again
        if (duty_.serve) {
            look();
        } else if (is_serving()) {
            // If drbdadm has promoted the engine again, no further report will come.
            wake_at(demote_again_at_, demotion_shows_by_);
        }
        return;
    }
    node_.arbiter.steps_down(name(), false);
    const bool was_asked = !demoting_.empty();
    const std::string because = "the engine was not demoted: " + printable_line(how.complaint);
    if (!was_asked && is_planned_move() && !how.too_late && move_.note_refused_demotion()) {
        wake_at(demote_again_at_, node_.ports.now() + demotion_repeated_after);
        return;
    }
    if (!was_asked && can_cancel_move()) {
        cancel_move(because);
        return;
    }
    for (const asker who : std::exchange(demoting_, {})) {
        node_.ports.refuse(who, how.complaint);
    }
    could_not_step_down_ = true;
    try_again_later(because);
    // Without services, whoever has the device open is its rightful user.
    if (!was_asked && !terms_.policy.services.empty()) {
        escalate();
    }
}

void local_resource::escalate() {
    if (!is_automatic() || !has_served_ || duty_.serve || !demoting_.empty() ||
        probed_.maintenance ||
        !std::ranges::all_of(terms_.policy.services, &services::service_step::kill_users)) {
        return;
    }
    if (!engine_->primary) {
        escalated_ = escalation::fencing;
    } else if (!duty_.demote) {
        escalated_ = escalation::watchdog;
    } else if (escalated_ != escalation::forced_demotion && escalated_ != escalation::kill_engine) {
        escalated_ = escalation::forced_demotion;
        services_.sync();
    }
}

void local_resource::services_synced(const result<>& how) {
    if (escalated_ != escalation::forced_demotion) {
        return;
    }
    if (!duty_.demote) {
        escalated_ = escalation::none;
        return;
    }
    forced_ = fmt::format("{} {}: ", forced_demotion_words,
                          how ? "after a sync" : "without a complete sync");
    node_.ports.problem(fmt::format(
        "resource {}: the engine is demoted by force, so that another node can take over; {}",
        name(), how ? "its file systems were synced" : how.error().text()));
    // The others need some time to see this in the report.
    wake_at(again_at_, std::max(again_at_ == never ? 0 : again_at_,
                                node_.ports.now() + failure_backoff::first_pause));
    node_.ports.changed();
    node_.arbiter.steps_down(name(), true);
    driver_.run(engines::command::demote_with_errors, [this](const engines::command_end& end) {
        node_.arbiter.demoted(name());
        escalated_ = end.good() ? escalated_ : escalation::kill_engine;
        services_.repeat(); // a stop that waited for the device can succeed now
        look();
    });
}

} // namespace lockstep::daemon
