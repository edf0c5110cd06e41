#include "kernel/replica/pair/fencing.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/core/helpers.hpp"
#include "kernel/replica/pair/control.hpp"
#include "kernel/state/fence_answer.hpp"

namespace lockstep::replica {

using state::fence_answer;

namespace {

constexpr instant reconnect_within = 5 * nanoseconds_per_second;

// Empty: the handler has failed.
std::string_view meaning(int exit_code) {
    const auto answer = state::fence_answer_of(exit_code);
    return answer ? state::text(*answer) : "";
}

bool peer_is_good(const volume& target) {
    return at_peer(target).connected() && at_peer(target).state.peer_disk == disk::up_to_date;
}

bool own_is_good(const volume& target) {
    return target.state.disk == disk::up_to_date;
}

} // namespace

fencing::fencing(machinery& all)
    : all_(all), peer_overdue_(all.clock, [this] { ask_if_still_lost(); }),
      repeat_(all.clock, [this] { repeat_failed(); }) {}

options::fencing fencing::policy() const {
    auto strictest = options::fencing::dont_care;
    for (const auto& [number, each] : all_.volumes) {
        if (each->has_disk(disk::consistent)) {
            strictest = std::max(strictest, each->options.fencing);
        }
    }
    return strictest;
}

bool fencing::usable_disk() const {
    return any_volume(all_, [](const volume& each) { return each.state.disk >= disk::consistent; });
}

bool fencing::peer_is_out() const {
    return all_volumes(
        all_, [](const volume& each) { return at_peer(each).state.peer_disk <= disk::outdated; });
}

// A question about a disk ends with the connection; what it has frozen does not.
bool fencing::needs_answer() const {
    return !peer_is_out() || all_.common.suspended_fencing;
}

bool fencing::asking() const {
    return std::ranges::any_of(questions_, [this](const question& each) {
        return each.condition == conditions_[static_cast<std::size_t>(each.about)];
    });
}

// --- questions ---

void fencing::engine_replaced() {
    if (all_.common.suspended_fencing) {
        peer_overdue_.arm(all_.now() + reconnect_within);
    } else {
        ask_if_still_lost();
    }
}

// If a link that is being made comes to nothing, its loss asks.
void fencing::ask_if_still_lost() {
    if (all_.common.role == role::primary && !peer_of(all_).link.up && needs_answer()) {
        peer_lost();
    }
}

void fencing::peer_lost() {
    peer_overdue_.cancel();
    if (superseded_) {
        return; // no answer could change it
    }
    if (!usable_disk()) {
        not_even_consistent();
    } else if (policy() != options::fencing::dont_care) {
        pose(subject::peer, "peer-lost", {});
    }
}

void fencing::ask(std::function<void(consent)> done) {
    if (peer_of(all_).is_connected()) {
        done(consent::open);
    } else if (!usable_disk()) {
        not_even_consistent();
        done(consent::open);
    } else if (policy() == options::fencing::dont_care) {
        done(consent::given);
    } else {
        pose(subject::peer, "promotion", std::move(done));
    }
}

bool fencing::has_unconfirmed_disk() const {
    return policy() == options::fencing::resource_and_stonith &&
           any_volume(all_, [](const volume& each) {
               return notes(each).is_unconfirmed && at_peer(each).connected();
           });
}

void fencing::confirm_disks(std::function<void(bool)> done) {
    all_.helpers.call_for_resource(
        "fence-disk", "unconfirmed-disk", [done = std::move(done)](int exit_code) {
            done(state::fence_answer_of(exit_code) != fence_answer::primary &&
                 !meaning(exit_code).empty());
        });
}

void fencing::peer_is_excluded() {
    if (!peer_of(all_).is_connected() && !pair_of(all_).handshake.state_sent()) {
        all_.log(log_level::notice, "the cluster manager reports that the peer's disk is Outdated");
        take_peer_for(disk::outdated);
    }
}

// There is nothing to go on with, so nobody has to be fenced for it.
void fencing::not_even_consistent() {
    all_.log(log_level::warning, "Not fencing peer, I'm not even Consistent myself.");
    if (peer_of(all_).is_connected() || !all_.common.suspended_fencing) {
        return;
    }
    unanswered_ = true;
    force_state(all_, state_change{}.with_suspended_fencing(false));
    if (!all_.common.suspended()) {
        peer_of(all_).transfers.give_up_peer();
        all_.writes.thawed();
    }
}

void fencing::pose(subject about, std::string_view reason, std::function<void(consent)> done) {
    const bool waited_for = static_cast<bool>(done);
    for (question& each : questions_) {
        if (each.about == about && each.condition == condition(about)) {
            if (waited_for) {
                each.waiting.push_back(std::move(done));
                limit(each);
            }
            return;
        }
    }
    helper_call call;
    call.name = about == subject::peer ? "fence-peer" : "fence-disk";
    call.reason = reason;
    call.unlimited = !waited_for;
    question added{about, reason, condition(about), 0, waited_for, {}};
    if (waited_for) {
        added.waiting.push_back(std::move(done));
    }
    added.helper =
        all_.helpers.call(std::move(call), [this, id = all_.helpers.next_id()](int exit_code) {
            answered(id, exit_code);
        });
    questions_.push_back(std::move(added));
}

void fencing::schedule_repeat(const question& failed) {
    failed_reason(failed.about) = failed.reason;
    repeat_.arm_earlier(all_.now() +
                        handler_retry_pause(failures_++, all_.common.suspended_fencing));
}

// After a demotion or resume-io, a repaired handler must not fence the peer any more.
void fencing::repeat_failed() {
    for (const subject about : all_subjects) {
        const std::string_view reason = std::exchange(failed_reason(about), {});
        const bool is_open = about == subject::peer ? !peer_of(all_).link.up && needs_answer() &&
                                                          policy() != options::fencing::dont_care
                                                    : of(about) == standing::open;
        if (!reason.empty() && is_open && all_.common.role == role::primary && !superseded_) {
            pose(about, reason, {});
        }
    }
}

void fencing::limit(question& which) {
    if (!which.limited) {
        which.limited = true;
        all_.world.limit_helper(which.helper);
    }
}

// --- conditions ---

void fencing::change_condition(subject about) {
    ++condition(about);
    of(about) = standing::good;
    failed_reason(about) = {};
    failures_ = 0;
    for (question& each : questions_) {
        if (each.about == about) {
            limit(each);
        }
    }
}

void fencing::state_moved(volume& target, const state::volume_state& before,
                          const state::volume_state& after) {
    const bool was_connected = before.connection >= connection::connected;
    const bool is_connected = after.connection >= connection::connected;
    // One volume that comes or leaves while the others stay connected says nothing of the peer.
    const bool among_others = any_volume(all_, [&target](const volume& each) {
        return &each != &target && at_peer(each).connected();
    });
    const bool link_changes =
        was_connected != is_connected && !among_others && !at_peer(target).lacks_it();
    const bool demoted = before.role == role::primary && after.role != role::primary;
    if (!was_connected && is_connected) {
        change_condition(subject::peer);
        unanswered_ = false;
    }
    // Another volume may have been refused since this one connected.
    const bool established = !was_connected && is_connected && peer_of(all_).all_volumes_met();
    if (demoted) {
        if (superseded_) {
            // Nothing was completed since the peer was lost, and nothing will be.
            for (auto& [number, each] : all_.volumes) {
                notes(*each).new_generation_due = false;
            }
        }
        end_superseded();
    } else if (established) {
        peer_is_back();
    }
    if (link_changes || demoted) {
        change_condition(subject::peer_disk);
        change_condition(subject::own_disk);
    }
    // A resource is in sync only if all its volumes are.
    if (before.peer_disk < disk::up_to_date && all_volumes(all_, peer_is_good)) {
        change_condition(subject::peer_disk);
    }
    if (before.disk < disk::up_to_date && all_volumes(all_, own_is_good)) {
        change_condition(subject::own_disk);
    }
    const bool asks = after.role == role::primary &&
                      target.options.fencing == options::fencing::resource_and_stonith;
    if (asks && state::lost_peer_disk(before, after)) {
        disk_lost(subject::peer_disk, "peer-disk");
    }
    if (asks && state::lost_own_disk(before, after)) {
        disk_lost(subject::own_disk, "own-disk");
    }
    if (all_.demoting() && all_.demotion_is_forced && was_connected && !peer_of(all_).link.up) {
        fail_frozen_requests();
    }
    thaw_if_settled();
}

bool fencing::holds_for_disk() const {
    return std::ranges::find(standing_, standing::open) != standing_.end();
}

bool fencing::holds() const {
    return holds_for_disk() || (superseded_ && superseded_in_ == peer_of(all_).link.serial);
}

// What this connection holds for the peer's disk, or ours, it goes on holding.
void fencing::peer_is_back() {
    if (superseded_in_ != peer_of(all_).link.serial && std::exchange(superseded_, false)) {
        thaw_if_settled();
    }
}

void fencing::supersede() {
    superseded_ = true;
    superseded_in_ = peer_of(all_).link.serial;
    all_.world.changed(); // no next engine may go on with this data
}

void fencing::fail_frozen_requests() {
    if (all_.demotion_is_forced && all_.common.suspended()) {
        supersede();
    }
    if (superseded_) {
        if (peer_of(all_).is_connected() && !peer_of(all_).transfers.drained()) {
            peer_of(all_).sent.connect_again("writes that the peer may lack were given up");
        }
        peer_of(all_).transfers.give_up_peer();
        all_.writes.thawed();
    }
}

void fencing::end_superseded() {
    if (std::exchange(superseded_, false)) {
        force_state(all_, state_change{}.with_suspended_fencing(false));
    }
}

void fencing::write_refused(volume& target) {
    if (all_.common.role != role::primary || !own_is_good(target) || !peer_is_good(target)) {
        return;
    }
    notes(at_peer(target)).has_refused = true;
    if (target.options.fencing != options::fencing::resource_and_stonith) {
        return;
    }
    disk_lost(subject::peer_disk, "write-refused");
    if (of(subject::peer_disk) == standing::excused) {
        go_on_from_refused_writes();
    }
}

void fencing::disk_lost(subject about, std::string_view reason) {
    if (of(about) == standing::good) {
        of(about) = standing::open;
        // The loss has frozen it, but the end of a handshake just before it thaws only now.
        if (all_.common.role == role::primary && peer_of(all_).link.up) {
            force_state(all_, state_change{}.with_suspended_fencing(true));
        }
        pose(about, reason, {});
    }
}

void fencing::peer_is_newer() {
    if (all_.common.role != role::primary ||
        (policy() != options::fencing::resource_and_stonith &&
         peer_of(all_).net.rr_conflict != options::rr_conflict::violently)) {
        return;
    }
    supersede();
    change_condition(subject::peer);
    force_state(all_, state_change{}.with_suspended_fencing(true));
    all_.log(log_level::error, "the peer has newer data: I/O stays frozen until this node is "
                               "demoted, and is lost then");
}

void fencing::overruled() {
    superseded_ = false;
    if (all_.common.suspended_fencing && !peer_of(all_).is_connected()) {
        take_peer_for(disk::outdated); // the answer that nobody else has given
    }
    for (const subject each : all_subjects) {
        if (of(each) == standing::open) {
            marker("resume-io-during-fencing");
            change_condition(each); // a late refusal must not undo the administrator's decision
            of(each) = standing::excused;
        }
    }
}

// While the connection stands I/O is frozen for the sake of a disk only: until both are good, or it
// is on record which one does not count.
void fencing::thaw_if_settled() {
    const auto settled = [this](subject about, bool (*good)(const volume&)) {
        return of(about) == standing::excused || all_volumes(all_, [good](const volume& each) {
                   return at_peer(each).lacks_it() || good(each);
               });
    };
    if (!all_.common.suspended_fencing || !peer_of(all_).all_volumes_met() ||
        pair_of(all_).awaits_data() || superseded_ || holds() ||
        !settled(subject::peer_disk, peer_is_good) || !settled(subject::own_disk, own_is_good)) {
        return;
    }
    pair_of(all_).generations.make_due();
    pair_of(all_).send_again(); // not yet done if there was no data when they connected
    force_state(all_, state_change{}.with_suspended_fencing(false));
    all_.writes.thawed();
}

void fencing::resync_finished() {
    if (all_volumes(all_, own_is_good) && all_volumes(all_, peer_is_good) &&
        policy() != options::fencing::dont_care) {
        all_.helpers.call_for_resource("unfence-peer", "resync-finished", {});
    }
}

// --- answers ---

void fencing::answered(std::uint64_t helper, int exit_code) {
    const auto found = std::ranges::find(questions_, helper, &question::helper);
    if (found == questions_.end()) {
        return;
    }
    const question ended = std::move(*found);
    questions_.erase(found);
    const std::string_view said = meaning(exit_code);
    if (said.empty()) {
        const bool repeats = all_.common.role == role::primary && ended.waiting.empty() &&
                             ended.condition == condition(ended.about);
        all_.log(
            log_level::error,
            fmt::format("fence-peer helper broken, returned {}{}", exit_code,
                        repeats
                            ? ": it is called again until it answers, or until resume-io or connect"
                            : ""));
        if (repeats) {
            schedule_repeat(ended);
        }
    } else if (ended.condition != condition(ended.about) ||
               (ended.about == subject::peer &&
                (peer_of(all_).is_connected() || pair_of(all_).handshake.state_sent()))) {
        all_.log(log_level::notice,
                 fmt::format("Ignoring fence-peer exit code {} ({}): things have changed meanwhile",
                             exit_code, said));
    } else if (ended.about == subject::peer) {
        take_peer_answer(exit_code);
    } else {
        take_disk_answer(ended.about, exit_code);
    }
    // Who is told that he is out, or is told nothing, is not helped by what else is known of the
    // peer by now.
    for (const auto& each : ended.waiting) {
        each(state::fence_answer_of(exit_code) == fence_answer::primary ? consent::refused
             : !said.empty() && peer_is_out()                           ? consent::given
                                                                        : consent::open);
    }
}

void fencing::take_peer_answer(int exit_code) {
    all_.log(log_level::notice,
             fmt::format("fence-peer helper returned {} ({})", exit_code, meaning(exit_code)));
    if (state::fence_answer_of(exit_code) == fence_answer::primary) {
        outdate_self();
        return;
    }
    if (state::fence_answer_of(exit_code) == fence_answer::unreachable &&
        !any_volume(all_, own_is_good)) {
        all_.log(log_level::warning, "peer unreachable, doing nothing since disk != UpToDate");
        return;
    }
    if (state::fence_answer_of(exit_code) == fence_answer::powered_off &&
        policy() != options::fencing::resource_and_stonith) {
        all_.log(log_level::error, "fence-peer() = 7 && fencing != Stonith !!!");
    }
    const bool is_no_news = peer_is_out(); // no change of state follows, which would thaw
    take_peer_for(state::fence_answer_of(exit_code) == fence_answer::inconsistent
                      ? disk::inconsistent
                      : disk::outdated);
    if (is_no_news && all_.common.suspended_fencing && !superseded_) {
        pair_of(all_).states.thaw_alone();
    }
}

void fencing::take_peer_for(disk what) {
    const auto judged = request_state(all_, state_change{}.with_peer(what));
    if (judged < verdict::success) {
        all_.log(log_level::error, fmt::format("cannot mark the peer as {}: {}", state::name(what),
                                               state::text(judged)));
    }
}

void fencing::outdate_self() {
    all_.log(log_level::warning, "Peer is primary, outdating myself.");
    for (auto& [number, each] : all_.volumes) {
        if (each->state.disk <= disk::outdated) {
            continue;
        }
        const auto judged = request_state(*each, change_to(disk::outdated));
        if (judged < verdict::success) {
            all_.log(log_level::error, *each,
                     fmt::format("not outdated: {} I/O stays frozen; stop the users of the device, "
                                 "and demote this node",
                                 state::text(judged)));
            if (all_.common.suspended_fencing) {
                supersede();
            }
        }
    }
}

// The peer's STATE, at which a generation is made otherwise, may be long in coming: it waits behind
// the data, and refusals do not.
void fencing::go_on_from_refused_writes() {
    for (auto& [number, each] : all_.volumes) {
        if (notes(at_peer(*each)).has_refused && own_is_good(*each) &&
            each->disk->generation().bitmap == 0) {
            pair_of(all_).generations.make_new(*each);
        }
    }
}

void fencing::take_disk_answer(subject about, int exit_code) {
    const char* which = about == subject::own_disk ? "our own disk" : "the peer's disk";
    if (state::fence_answer_of(exit_code) == fence_answer::primary) {
        all_.log(log_level::error,
                 fmt::format("going on without {} was refused (6): I/O stays frozen; stop the "
                             "users of the device, and demote this node",
                             which));
        supersede();
        return;
    }
    all_.log(log_level::notice,
             fmt::format("going on without {}: fence-peer helper returned {}", which, exit_code));
    of(about) = standing::excused;
    if (about == subject::peer_disk) {
        go_on_from_refused_writes();
    }
    thaw_if_settled();
}

} // namespace lockstep::replica
