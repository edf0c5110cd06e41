#include "daemon/resource/engine_driver.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/resource/engine_orders.hpp"

namespace lockstep::daemon {

using arbiter::instant;

constexpr instant command_again_after = 1'000'000'000;
constexpr instant outdated_seen_within = 1'000'000'000;
constexpr instant ping_ends_within = 1'500'000'000;

engine_driver::engine_driver(arbiter::arbiter& arbiter, node_ports& ports, std::string resource,
                             engines::engine_commands::on_end promotion_ended)
    : arbiter_(arbiter), ports_(ports), resource_(std::move(resource)),
      promotion_ended_(std::move(promotion_ended)) {}

void engine_driver::run(engines::command what, engines::engine_commands::on_end ended) {
    ports_.run(resource_, what,
               [ended = std::move(ended), alive = std::weak_ptr(alive_)](const auto& how) {
                   if (!alive.expired()) {
                       ended(how);
                   }
               });
}

void engine_driver::obey(arbiter::engine_command what) {
    const engine_order obeys = meaning_of(what);
    ports_.note(fmt::format("resource {}: the engine is told to {}, because {}", resource_,
                            obeys.words, obeys.reason));
    run(obeys.command, [this, what](const engines::command_end& how) { obeyed(what, how); });
}

void engine_driver::ping_and_outdate() {
    wake_at(ping_ends_by_, ports_.now() + ping_ends_within);
    if (!std::exchange(is_pinging_, true)) {
        run(engines::command::check_peer, [this](const engines::command_end& /*how*/) {
            is_pinging_ = false;
            if (std::exchange(ping_ends_by_, arbiter::never) != arbiter::never) {
                obey(arbiter::engine_command::outdate);
            }
        });
    }
}

void engine_driver::obeyed(arbiter::engine_command what, const engines::command_end& how) {
    // The in-kernel DRBD can't check its peer; any other engine tells of the loss itself.
    if (!how.good() && what != arbiter::engine_command::check_peer) {
        ports_.problem(fmt::format("resource {}: the engine did not {}: {}", resource_,
                                   meaning_of(what).words, how.complaint));
    }
    const instant again_at = ports_.now() + command_again_after;
    switch (what) {
    case arbiter::engine_command::promote:
    case arbiter::engine_command::promote_alone:
        if (how.good()) {
            arbiter_.promoted(resource_, true);
        } else {
            wake_at(promote_again_at_, again_at);
        }
        promotion_ended_(how);
        return;
    case arbiter::engine_command::isolate_primary:
        return;
    case arbiter::engine_command::demote_with_errors:
        if (how.good()) {
            arbiter_.demoted(resource_);
        } else {
            wake_at(demote_again_at_, again_at);
        }
        return;
    case arbiter::engine_command::drop_link:
    case arbiter::engine_command::disconnect:
        arbiter_.link_dropped(resource_);
        return;
    case arbiter::engine_command::outdate_peer:
        arbiter_.peer_noted(resource_);
        return;
    case arbiter::engine_command::check_peer:
        arbiter_.peer_checked(resource_, how.good());
        return;
    case arbiter::engine_command::outdate:
        // The arbiter is told when the engine itself has said so. It may say nothing: the disk can
        // be UpToDate again before that is read.
        if (how.good() && is_up_to_date_) {
            wake_at(outdated_by_, ports_.now() + outdated_seen_within);
        } else {
            arbiter_.outdated(resource_, how.good());
        }
        return;
    case arbiter::engine_command::connect:
        if (!how.good()) {
            arbiter_.connect_failed(resource_);
        }
        return;
    }
}

void engine_driver::disk_changed(bool is_up_to_date) {
    is_up_to_date_ = is_up_to_date;
    if (!is_up_to_date && std::exchange(outdated_by_, arbiter::never) != arbiter::never) {
        arbiter_.outdated(resource_, true);
    }
}

void engine_driver::wake_at(instant& alarm, instant when) {
    alarm = when;
    ports_.wake_resources_at(when);
}

instant engine_driver::wakes() const {
    return std::min({promote_again_at_, demote_again_at_, outdated_by_, ping_ends_by_});
}

void engine_driver::timer() {
    const instant now = ports_.now();
    if (take_if_due(ping_ends_by_, now)) {
        arbiter_.outdated(resource_, false);
    }
    if (take_if_due(outdated_by_, now)) {
        arbiter_.outdated(resource_, true);
    }
    if (take_if_due(promote_again_at_, now)) {
        arbiter_.promoted(resource_, false);
    }
    if (take_if_due(demote_again_at_, now)) {
        arbiter_.steps_down(resource_, false);
    }
}

} // namespace lockstep::daemon
