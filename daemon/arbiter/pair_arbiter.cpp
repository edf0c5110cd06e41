#include "daemon/arbiter/pair_arbiter.hpp"

#include <algorithm>
#include <utility>

#include "kernel/base/check.hpp"

namespace lockstep::arbiter {

pair_arbiter::pair_arbiter(resource_settings settings, resource_ports& ports)
    : settings_(std::move(settings)), ports_(ports), questions_(settings_, ports),
      peer_(settings_, ports), link_(settings_, ports) {}

// --- what happens ---

void pair_arbiter::engine(const engine_facts& now) {
    link_.engine(engine_, now);
    peer_is_noted_ = peer_is_noted_ && engine_ && engine_->started == now.started && !now.connected;
    if (!engine_ || engine_->connection != now.connection || engine_->connected != now.connected) {
        peer_.forget(engine_ && engine_->connected);
        if (!role_.is_commanded()) {
            role_.forget_promotion(); // nobody says that a promotion by hand has failed
        }
        doubted_until_ = 0;
        peer_disk_expected_until_ = ports_.now() + settings_.outdate_limit;
    }
    const bool same = engine_ && now.running && engine_->started == now.started;
    had_good_disk_ = (same && had_good_disk_ && now.primary) || now.up_to_date;
    if (!same || now.primary) {
        role_.set_demoted_by_hand(false);
    } else if (engine_->primary && !role_.is_demoting()) {
        // An engine that cannot create its device ends the promotion by demoting itself.
        role_.set_demoted_by_hand(settings_.automatic && !role_.is_commanded() &&
                                  !engine_->is_auto_promoted);
    }
    if (!engine_ || engine_->primary != now.primary || engine_->started != now.started ||
        !now.running) {
        role_.role_reported();
    }
    // The successor of a killed engine may first report when it has connected and resynced again.
    if (!now.peer_up_to_date || (engine_ && engine_->link != now.link)) {
        doubted_until_ = 0;
    }
    if (now.up_to_date || !now.connected) {
        believed_until_ = 0;
    }
    // The engine waits no longer: another condition holds.
    if (engine_ && (engine_->connection != now.connection || (engine_->primary && !now.primary) ||
                    (!engine_->up_to_date && now.up_to_date))) {
        questions_.answer_about_own_disk(fence_answer::void_now);
    }
    engine_ = now;
    look();
}

void pair_arbiter::fence_asked(std::uint64_t request, fence_cause cause, fence_call call) {
    // Without a majority nobody knows whether the record has this node.
    if (cause == fence_cause::unconfirmed_disk) {
        const fence_answer if_in =
            ports_.record() != nullptr ? fence_answer::outdated : fence_answer::void_now;
        ports_.answer(request, is_out_ ? fence_answer::self : if_in);
        return;
    }
    fence_again_at_ = 0; // whoever promotes by hand may have mended the device
    questions_.ask(request, cause, call, engine_);
    look();
}

void pair_arbiter::fence_given_up(std::uint64_t request) {
    questions_.give_up(request);
    look();
}

void pair_arbiter::record_committed() {
    proposed_ = false;
    look();
}

void pair_arbiter::view_moved() {
    link_.doubt_peer();
    proposed_ = false;
    leaves_with_bad_disk_ = false;
    outdating_.reset();
    peer_.forget(engine_ && engine_->connected);
    look();
}

void pair_arbiter::judged(bool accepted) {
    proposed_ = accepted;
    leaves_with_bad_disk_ &= accepted;
    look();
}

void pair_arbiter::fenced(node_id node, bool done) {
    if (node == settings_.peer) {
        peer_.fenced(done);
    }
    look();
}

void pair_arbiter::promoted(bool done) {
    role_.promotion_ended(role_.is_promoting() && done, ports_.now() + settings_.outdate_limit);
    look();
}

void pair_arbiter::timer() {
    look();
}

void pair_arbiter::stood_still(const standstill& when) {
    for (instant* const limit : {&doubted_until_, &believed_until_, &peer_disk_expected_until_}) {
        when.postpone(*limit);
    }
    role_.stood_still(when);
    questions_.stood_still(when);
    peer_.stood_still(when);
    link_.stood_still(when);
}

void pair_arbiter::want_primary(bool wanted, bool by_hand) {
    role_.want(wanted, by_hand);
    fence_again_at_ = 0;
    look();
}

void pair_arbiter::steps_down(bool begun) {
    role_.set_demoting(begun);
    look();
}

void pair_arbiter::demoted() {
    role_.demotion_ended(ports_.now() + settings_.outdate_limit);
    look();
}

void pair_arbiter::link_dropped() {
    link_.dropped();
    look();
}

void pair_arbiter::connect_failed() {
    link_.not_connected();
    look();
}

void pair_arbiter::part(bool wanted) {
    if (std::exchange(parting_, wanted) != wanted) {
        parts_until_ = ports_.now() + settings_.outdate_limit;
        link_.doubt_peer(); // it may have gone down, and the view not have ended yet
        look();
    }
}

void pair_arbiter::abandon() {
    if (engine_ && engine_->primary && ports_.record() == nullptr) {
        demote_with_errors();
    }
}

void pair_arbiter::configure(const resource_settings& settings) {
    const bool same_peer = settings_.peer == settings.peer;
    const bool may_be_replaced = settings_.may_be_replaced;
    settings_ = settings;
    settings_.may_be_replaced = may_be_replaced;
    if (!same_peer) {
        peer_.is_another();
    }
    look();
}

// --- the peer's primary asks for our disk ---

void pair_arbiter::told(node_id from, const outdate_request& what) {
    const resource_record* const record = ports_.record();
    // Of the primary of this very record: anybody else's question comes too late.
    if (from != settings_.peer || record == nullptr || record->at != what.at ||
        record->primary != from || !engine_ || engine_->primary) {
        return;
    }
    outdating_ = what;
    outdate();
}

void pair_arbiter::outdate() {
    if (!std::exchange(outdate_commanded_, true)) {
        ports_.command(engine_command::outdate);
    }
}

void pair_arbiter::outdated(bool done) {
    outdate_commanded_ = false;
    const auto asked = std::exchange(outdating_, std::nullopt);
    if (asked) {
        ports_.tell(outdate_answer{asked->resource, asked->at, done});
    }
    look();
}

void pair_arbiter::told(node_id from, const outdate_answer& what) {
    if (from == settings_.peer) {
        peer_.outdated(what.at, what.done);
    }
    look();
}

// --- what is due ---

void pair_arbiter::check_invariants() const {
    // The peer's Primary gets its answer when the command ends, so one must be running.
    LOCKSTEP_CHECK(!outdating_ || outdate_commanded_);
    LOCKSTEP_CHECK(!is_in_ || !is_out_);
    // A connection makes the engine forget that its peer is out.
    LOCKSTEP_CHECK(!peer_is_noted_ || (engine_ && !engine_->connected));
    LOCKSTEP_CHECK(!role_.is_commanded() || engine_);
    LOCKSTEP_CHECK(!role_.is_demoted_by_hand() || (engine_ && !engine_->primary));
}

void pair_arbiter::look() {
    check_invariants();
    wakes_ = never;
    ports_.set_timer(never);
    if (engine_) {
        questions_.drop_void(*engine_, is_out_);
        wake_at(questions_.void_from(*engine_));
    }
    role_.expire(ports_.now());
    wake_at(role_.next_deadline());
    const resource_record* const record = ports_.record();
    if (record != nullptr) {
        note_set(*record);
    }
    if (!engine_ || record == nullptr || proposed_) {
        if (engine_ && parting_) {
            leave_peer(nullptr);
        }
        wait_for(!engine_            ? reason::no_engine
                 : record == nullptr ? reason::no_majority
                                     : reason::commit);
        return;
    }
    // Nobody has said yet whose data is current. Whoever works with it goes on.
    if (record->in_sync.empty()) {
        wait_for(reason::not_in_sync);
        return;
    }
    wait_for(reason::nothing);
    note_that_peer_is_out(*record);
    let_peer_back(*record);
    if (give_way(*record) || leave_out_own_disk(*record) || keep_set(*record) ||
        leave_peer(record)) {
        return;
    }
    if (const instant until = questions_.word_awaited_until(*engine_); until != never) {
        wait_for(reason::link);
        wake_at(until);
    } else if (questions_.about_peer()) {
        answer_engine(*record);
        if (!questions_.about_peer()) {
            keep_set(*record); // what had to wait for the answer
        }
    } else if (!engine_->primary) {
        become_primary(*record);
    }
}

void pair_arbiter::note_set(const resource_record& record) {
    // Replaced while no daemon was here: an engine that has met its successor stands alone, and not
    // by anybody's wish.
    const bool is_out = !record.in_sync.empty() && !record.in_sync.contains(settings_.self);
    is_out_ = is_out;
    if (std::exchange(settings_.may_be_replaced, false) && is_out) {
        link_.keep_dropped(true);
    }
    const bool is_in = record.in_sync.contains(settings_.peer);
    if (std::exchange(peer_is_in_, is_in) && !is_in) {
        const bool is_called_good = engine_ && engine_->connected && engine_->peer_up_to_date;
        const bool may_be_old = is_called_good && !leaves_with_bad_disk_;
        doubted_until_ = may_be_old ? ports_.now() + settings_.outdate_limit : 0;
    }
    leaves_with_bad_disk_ &= is_in;
    const bool am_in = record.in_sync.contains(settings_.self);
    if (!std::exchange(is_in_, am_in) && am_in) {
        believed_until_ = ports_.now() + settings_.outdate_limit;
    }
}

// A Primary that the record is without. (The record's primary may be outside of its set: it lost
// its disk, and works through the peer's as long as that is connected.)
bool pair_arbiter::give_way(const resource_record& record) {
    const node_id self = settings_.self;
    const bool holds = record.primary == self;
    const bool without = record.primary && !holds
                             ? ports_.members().contains(*record.primary)
                             : !record.in_sync.contains(self) && !(holds && engine_->connected);
    const bool replaced =
        record.primary && record.primary != self && !record.in_sync.contains(self);
    // Frozen until it is demoted, whatever the record says; or it has no good data, will meet
    // nobody who has, and whoever reads or writes gets errors already, or waits for a disk that is
    // back and becomes UpToDate only by a promotion.
    const bool fails_all = !holds && engine_->stands_alone && !engine_->up_to_date &&
                           (engine_->suspended.empty() || engine_->consistent);
    // Or all fails, and it has refused the peer's data: as Primary it may refuse its own disk, too.
    const bool refuses_all = engine_->gave_up && !engine_->up_to_date && engine_->suspended.empty();
    // Or it waits for leave to go on with a disk for which nobody can vouch: an engine that was
    // promoted without the only one in sync has compared the peer's with nothing.
    const bool is_unbacked =
        holds && !had_good_disk_ && questions_.about_own_disk() && record.in_sync == node_set{self};
    const bool stuck =
        engine_->superseded || questions_.is_refused() || fails_all || refuses_all || is_unbacked;
    if (!engine_->primary || !(without || replaced || stuck)) {
        return false;
    }
    wait_for(without ? reason::other_primary : reason::not_in_sync);
    demote_with_errors();
    return true;
}

void pair_arbiter::demote_with_errors() {
    questions_.refuse_about_peer(is_out_);
    if (!role_.is_demoting()) {
        role_.set_demoting(true);
        link_.keep_dropped(true);
        ports_.command(engine_command::demote_with_errors);
    }
}

// The record follows what this node's engine is and has.
bool pair_arbiter::keep_set(const resource_record& record) {
    const node_id self = settings_.self;
    const bool holds = record.primary == self;
    const bool member = record.in_sync.contains(self);
    // One that was promoted by force goes on without its peer, and asks nobody. Who has no good
    // disk either has nothing to go on with, and would take the others out of the set.
    const bool reaches_data = engine_->connected || engine_->up_to_date;
    if (engine_->primary && !holds && reaches_data) {
        propose(claim{!engine_->connected, role_.is_by_hand()});
        return true;
    }
    // Who is out of the set can't become primary, and would keep the others from it.
    // Neither can who needs the peer, which may have everything itself.
    const bool needs_peer =
        is_without_the_peer() && !has_data() && ports_.members().contains(settings_.peer);
    const bool expected = member && !needs_peer && (role_.is_wanted() || questions_.about_peer());
    role_.set_demoted_by_hand(role_.is_demoted_by_hand() && holds);
    if (holds && !engine_->primary && !role_.is_promoting() && !expected) {
        propose(resign{role_.is_demoted_by_hand()});
        return true;
    }
    if (!engine_->running) {
        wait_for(reason::no_engine);
        return false;
    }
    // Promoted by force, or resumed by hand, it writes without its peer and asks nobody.
    const bool goes_on_alone = holds && member && engine_->primary && engine_->up_to_date &&
                               !engine_->connected && engine_->suspended.empty();
    if (goes_on_alone && !questions_.about_peer() && record.in_sync.contains(settings_.peer)) {
        propose(leave_set{settings_.peer});
        return true;
    }
    // A disk that was only attached anew has what it had. Whose lacks something is seen when they
    // are compared; until then the one that has it all is not to leave in favour of the other.
    // A forced promotion may report its role before its disk, which is then still Consistent.
    const bool lacks_something =
        !engine_->up_to_date && !engine_->maybe_up_to_date && !engine_->consistent;
    if (member && lacks_something && record.in_sync.size() > 1) {
        if (!engine_->primary && ports_.now() < believed_until_) {
            wake_at(believed_until_);
            return false;
        }
        propose(leave_set{self});
        return true;
    }
    if (is_to_be_outdated(record)) {
        wait_for(reason::not_in_sync);
        // Who waits to be promoted by hand waits for nothing, and the engine for them.
        questions_.answer_about_peer(fence_answer::self);
        outdate();
        return true;
    }
    // Only who has everything himself can say that somebody else has; or a Primary that has written
    // nothing since its disk failed, for it waits until the record is without it. (One that was
    // promoted without that disk has given way.)
    const bool knows =
        engine_->up_to_date || (holds && engine_->primary && questions_.about_own_disk());
    // An engine that is being told that the peer is out must not hear it when that is over.
    const bool may_add =
        member && knows && (holds || !record.primary) && !role_.is_commanded() && !noting_peer_;
    if (may_add && engine_->connected && engine_->peer_up_to_date && !questions_.about_peer() &&
        !record.in_sync.contains(settings_.peer)) {
        const instant from = std::max(doubted_until_, questions_.word_is_old_until(*engine_));
        if (ports_.now() < from) {
            wake_at(from);
            return false;
        }
        if (waits_for_word_of_peer()) {
            return false;
        }
        propose(join_set{settings_.peer});
        return true;
    }
    // A primary whose disk was lost, and has been resynced from the peer's.
    const bool is_back = holds && !member && engine_->primary && engine_->up_to_date &&
                         engine_->connected && engine_->peer_up_to_date;
    if (is_back && !questions_.about_peer() && !questions_.about_own_disk()) {
        propose(join_set{self});
        return true;
    }
    return false;
}

// The engine's disk has failed, and it waits until the record is without this node: by a version
// that was committed since, as another may be on its way that takes it back.
bool pair_arbiter::leave_out_own_disk(const resource_record& record) {
    const bool is_known = engine_->primary && !engine_->up_to_date; // or on its way
    if (!questions_.about_own_disk() || !is_known || record.primary != settings_.self ||
        record.in_sync.contains(settings_.self)) {
        return false;
    }
    if (!questions_.is_own_disk_settled_by(record)) {
        if (engine_->connected && waits_for_word_of_peer()) {
            return true;
        }
        propose(leave_set{settings_.self});
        return true;
    }
    questions_.answer_about_own_disk(fence_answer::outdated);
    return false;
}

// The record is without this node first: the peer writes alone from the moment when it hears that
// this one goes, and our own disk does not say yet that it is behind. null: there is no majority.
bool pair_arbiter::leave_peer(const resource_record* record) {
    // Nor while it may become Primary at any time.
    if (!parting_ || !engine_->connected || engine_->primary || role_.is_commanded() ||
        role_.is_promoting()) {
        return false;
    }
    if (record == nullptr && ports_.now() < parts_until_) {
        wake_at(parts_until_);
        return true;
    }
    if (record != nullptr && record->in_sync.contains(settings_.self) &&
        record->in_sync.size() > 1) {
        if (waits_for_word_of_peer()) {
            return true;
        }
        if (!engine_->peer_up_to_date) {
            wait_for(reason::not_in_sync); // its daemon takes it out: only this node has everything
            return true;
        }
        propose(leave_set{settings_.self});
        return true;
    }
    wake_at(link_.drop(engine_command::disconnect));
    return true;
}

// A peer that crashed as Primary would take itself for the source when it comes back, also if this
// node has not been promoted yet; and only this one has everything.
void pair_arbiter::note_that_peer_is_out(const resource_record& record) {
    const bool is_free = !record.primary || record.primary == settings_.self ||
                         !ports_.members().contains(*record.primary);
    const bool has_all = engine_->up_to_date || engine_->maybe_up_to_date;
    if (is_free && has_all && !engine_->primary && !engine_->connected &&
        record.in_sync == node_set{settings_.self} && !std::exchange(peer_is_noted_, true)) {
        noting_peer_ = true;
        ports_.command(engine_command::outdate_peer);
    }
}

void pair_arbiter::peer_noted() {
    noting_peer_ = false;
    link_.peer_noted();
    look();
}

bool pair_arbiter::waits_for_word_of_peer() {
    const instant from = link_.verify();
    if (from != 0) {
        wait_for(reason::link);
        wake_at(from);
    }
    return from != 0;
}

void pair_arbiter::peer_checked(bool answered) {
    link_.checked(answered);
    look();
}

// What the members of the set hold is newer, or is to be taken for it; the engines do not know that
// as long as no write was made without this node.
bool pair_arbiter::is_to_be_outdated(const resource_record& record) const {
    return !record.in_sync.contains(settings_.self) && !record.in_sync.empty() &&
           engine_->up_to_date && !engine_->primary && !engine_->connected && !role_.is_promoting();
}

// --- the engine has lost its peer, and waits ---

void pair_arbiter::answer_engine(const resource_record& record) {
    if (!engine_->primary) {
        become_primary(record); // it asks before it is promoted
        return;
    }
    if (!settle_peer(record)) {
        return;
    }
    const bool excluded = !record.in_sync.contains(settings_.peer);
    if (!excluded && !record.in_sync.contains(settings_.self)) {
        wait_for(reason::not_in_sync); // the only member stays one
        const instant until = questions_.last_asked() + settings_.outdate_limit;
        if (ports_.now() < until) {
            wake_at(until); // its disk may be good again
        }
        return;
    }
    if (!excluded || !questions_.is_peer_settled_by(record)) {
        leaves_with_bad_disk_ = engine_->connected && !engine_->peer_up_to_date;
        propose(leave_set{settings_.peer});
        return;
    }
    questions_.answer_about_peer(peer_.answer());
}

// Whether it is known how the peer was left out.
bool pair_arbiter::settle_peer(const resource_record& record) {
    switch (peer_.find_out(record)) {
    case lost_peer::finding::outdating:
        wait_for(reason::outdating);
        wake_at(peer_.answers_until());
        return false;
    case lost_peer::finding::fencing:
        wait_for(reason::fencing);
        return false;
    case lost_peer::finding::known:
        break;
    }
    return true;
}

void pair_arbiter::wake_at(instant when) {
    wakes_ = std::min(wakes_, when);
    ports_.set_timer(wakes_);
}

void pair_arbiter::propose(const change& what) {
    wait_for(reason::commit);
    proposed_resignation_ = std::holds_alternative<resign>(what);
    proposed_ = ports_.propose(what);
}

} // namespace lockstep::arbiter
