#include "daemon/resource/engine_driver.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace lockstep::daemon {

using arbiter::instant;

constexpr instant command_again_after = 1'000'000'000;
constexpr instant outdated_seen_within = 1'000'000'000;
constexpr instant ping_ends_within = 1'500'000'000;

namespace {

// How the log describes a command of the arbiter.
struct engine_order {
    std::string_view words;
    std::string_view reason;
};

engine_order meaning_of(arbiter::engine_command what) {
    switch (what) {
    case arbiter::engine_command::drop_link:
        return {"drop the link", "the peer's place in the record is about to change"};
    case arbiter::engine_command::disconnect:
        return {"disconnect", "this node is leaving"};
    case arbiter::engine_command::connect:
        return {"connect", "the record permits the connection again"};
    case arbiter::engine_command::check_peer:
        return {"ping its peer", "the peer may have failed"};
    case arbiter::engine_command::outdate:
        return {"outdate the disk", "the peer continues without this disk"};
    case arbiter::engine_command::outdate_peer:
        return {"mark its peer as Outdated", "the record no longer lists the peer as in sync"};
    case arbiter::engine_command::promote:
        return {"promote", "this node was chosen as Primary"};
    case arbiter::engine_command::promote_alone:
        return {"promote", "this node was chosen as Primary, and the peer is excluded"};
    case arbiter::engine_command::isolate_primary:
        return {"disconnect from the Primary", "the cluster network does not reach that node"};
    default:
        break;
    }
    return {"demote and fail pending I/O", "this node may no longer be Primary"};
}

} // namespace

engine_driver::engine_driver(arbiter::arbiter& arbiter, outbox& out, std::string resource,
                             outbox::command_call promotion_ended)
    : arbiter_(arbiter), out_(out), resource_(std::move(resource)),
      promotion_ended_(std::move(promotion_ended)) {}

void engine_driver::run(arbiter::engine_command what, outbox::command_call ended) {
    out_.run(resource_, what,
             [ended = std::move(ended), alive = std::weak_ptr(alive_)](const auto& how) {
                 if (!alive.expired()) {
                     ended(how);
                 }
             });
}

void engine_driver::sync(outbox::task_call ended) {
    out_.run(effects::run_task::kind::sync_services, resource_,
             [ended = std::move(ended), alive = std::weak_ptr(alive_)](const auto& how) {
                 if (!alive.expired()) {
                     ended(how);
                 }
             });
}

void engine_driver::obey(arbiter::engine_command what) {
    const bool outdates = what == arbiter::engine_command::outdate;
    // drbdadm would write to the detached disk, and all later commands would wait behind it.
    if (outdates && disk_hangs_ && !engine_.up_to_date && !engine_.maybe_up_to_date) {
        arbiter_.outdated(resource_, false);
    } else if (outdates && engine_.connected) {
        ping_and_outdate();
    } else {
        send_command(what);
    }
}

void engine_driver::send_command(arbiter::engine_command what) {
    const engine_order obeys = meaning_of(what);
    out_.note(fmt::format("resource {}: the engine is told to {}, because {}", resource_,
                          obeys.words, obeys.reason));
    run(what, [this, what](const arbiter::command_end& how) { obeyed(what, how); });
}

// An engine does not outdate its disk while it takes the link for intact. The ping ends a dead
// connection first. The Primary's writes wait meanwhile, so a hung engine counts as a failure.
void engine_driver::ping_and_outdate() {
    wake_at(ping_ends_by_, out_.now() + ping_ends_within);
    if (!std::exchange(is_pinging_, true)) {
        run(arbiter::engine_command::check_peer, [this](const arbiter::command_end& /*how*/) {
            is_pinging_ = false;
            if (std::exchange(ping_ends_by_, arbiter::never) != arbiter::never) {
                send_command(arbiter::engine_command::outdate);
            }
        });
    }
}

void engine_driver::obeyed(arbiter::engine_command what, const arbiter::command_end& how) {
    // The in-kernel DRBD can't check its peer; any other engine tells of the loss itself.
    if (!how.good() && what != arbiter::engine_command::check_peer) {
        out_.problem(fmt::format("resource {}: the engine did not {}: {}", resource_,
                                 meaning_of(what).words, how.complaint));
    }
    const instant again_at = out_.now() + command_again_after;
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
    case arbiter::engine_command::demote:
    case arbiter::engine_command::adjust:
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
        if (how.good() && engine_.up_to_date) {
            wake_at(outdated_by_, out_.now() + outdated_seen_within);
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

void engine_driver::engine_changed(const arbiter::engine_facts& now) {
    engine_ = now;
    if (!now.up_to_date && std::exchange(outdated_by_, arbiter::never) != arbiter::never) {
        arbiter_.outdated(resource_, true);
    }
}

void engine_driver::wake_at(instant& alarm, instant when) {
    alarm = when;
    out_.wake_resources_at(when);
}

instant engine_driver::wakes() const {
    return std::min({promote_again_at_, demote_again_at_, outdated_by_, ping_ends_by_});
}

void engine_driver::timer() {
    const instant now = out_.now();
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
