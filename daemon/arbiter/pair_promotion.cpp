// What a node needs to become primary, and the steps to it.
#include <algorithm>

#include "daemon/arbiter/pair_arbiter.hpp"
#include "kernel/base/check.hpp"

namespace lockstep::arbiter {

pair_arbiter::reason pair_arbiter::obstacle(const resource_record& record) const {
    if (!role_.is_wanted() && !questions_.about_peer()) {
        return reason::not_wanted;
    }
    if (!engine_->running) {
        return reason::no_engine;
    }
    if (record.primary && record.primary != settings_.self &&
        ports_.members().contains(*record.primary)) {
        return reason::other_primary;
    }
    // Its daemon may be gone from the group while it is well.
    if (defers_to_peer()) {
        return reason::link_shows_primary;
    }
    if (!record.in_sync.contains(settings_.self)) {
        return reason::not_in_sync;
    }
    // What was commanded for somebody else's record still takes its effect.
    if (outdate_commanded_) {
        return reason::disk;
    }
    return has_data() ? reason::nothing : is_without_the_peer() ? reason::peer_data : reason::disk;
}

// A suspended Primary needs it even if its fence-peer handler hangs before it has asked.
bool pair_arbiter::wants_majority() const {
    const bool is_suspended = settings_.automatic && engine_ && engine_->primary &&
                              engine_->up_to_date && !engine_->connected &&
                              engine_->suspended == "fencing";
    return (role_.is_wanted() && !defers_to_peer()) || questions_.about_peer() || is_suspended;
}

bool pair_arbiter::defers_to_peer() const {
    return engine_ && engine_->connected && engine_->peer_primary &&
           !settings_.primary_is_unreachable;
}

// This node has been off, and has what was flushed. What was only acknowledged it may have lost
// with its power, and the peer may have it still, whatever the record says of that: until it has
// lost its power as well.
bool pair_arbiter::is_without_the_peer() const {
    return engine_->consistent && !engine_->connected && !engine_->primary;
}

bool pair_arbiter::has_data() const {
    return engine_->up_to_date || (is_without_the_peer() && peer_.is_off());
}

bool pair_arbiter::may_follow_peer() const {
    const resource_record* const record = ports_.record();
    return settings_.fencing_device && engine_ && is_without_the_peer() && record != nullptr &&
           record->in_sync.contains(settings_.self) && !ports_.members().contains(settings_.peer);
}

void pair_arbiter::follow_peer_that_is_off(const resource_record& record) {
    wait_for(reason::peer_data);
    if (!may_follow_peer()) {
        questions_.answer_about_peer(fence_answer::void_now);
        return;
    }
    const instant boots_until =
        std::max(engine_->separated, engine_->started) + settings_.peer_boots_within;
    if (!role_.is_by_hand() && ports_.now() < boots_until) {
        wake_at(boots_until);
        return;
    }
    if (ports_.now() >= fence_again_at_) {
        fence_again_at_ = never;
        peer_.try_again();
    }
    if (!settle_peer(record)) {
        return;
    }
    if (peer_.is_off()) {
        become_primary(record);
        return;
    }
    if (fence_again_at_ == never) {
        fence_again_at_ = ports_.now() + settings_.peer_boots_within;
    }
    wake_at(fence_again_at_);
    questions_.answer_about_peer(fence_answer::void_now);
}

void pair_arbiter::become_primary(const resource_record& record) {
    const reason why = obstacle(record);
    if (why == reason::peer_data) {
        follow_peer_that_is_off(record);
        return;
    }
    if (why != reason::nothing) {
        wait_for(why);
        // Whoever promotes by hand is told so, and does not wait for what may never come.
        questions_.answer_about_peer(why == reason::not_in_sync ? fence_answer::self
                                                                : fence_answer::void_now);
        return;
    }
    const bool alone = !engine_->connected || !ports_.members().contains(settings_.peer);
    if (alone ? drop_link() : waits_for_disk_of_peer(record)) {
        return;
    }
    const bool claimed =
        record.primary == settings_.self && (!alone || record.in_sync == node_set{settings_.self});
    if (!claimed) {
        // A link that stands alone already does so by somebody else's wish.
        if (alone && !engine_->stands_alone) {
            link_.keep_dropped(true);
        }
        propose(claim{alone, role_.is_by_hand()});
        return;
    }
    if (alone && wait_for_lease()) {
        return;
    }
    if (questions_.about_peer()) {
        if (settle_peer(record)) {
            // The engine goes on with its promotion when it has its answer.
            role_.expect_promotion(ports_.now() + 2 * settings_.outdate_limit);
            wake_at(role_.next_deadline());
            questions_.answer_about_peer(peer_.answer());
        }
        return;
    }
    if (alone && !role_.is_promoting() && !settle_peer(record)) {
        return;
    }
    wait_for(reason::promotion);
    if (!role_.is_promoting()) {
        // A majority must have stored both, or two nodes could be promoted with different data.
        LOCKSTEP_CHECK(record.primary == settings_.self && record.in_sync.contains(settings_.self));
        role_.promotion_commanded();
        ports_.command(alone ? engine_command::promote_alone : engine_command::promote);
    }
}

// Its engine has connected before it has its disk, which may have what this node has lost with its
// power. If that does not come, its daemon takes it out of the record.
bool pair_arbiter::waits_for_disk_of_peer(const resource_record& record) {
    if (engine_->peer_up_to_date || !record.in_sync.contains(settings_.peer) ||
        role_.is_promoting() || ports_.now() >= peer_disk_expected_until_) {
        return false;
    }
    wait_for(reason::link);
    wake_at(peer_disk_expected_until_);
    return true;
}

// Also one that only waits for the peer: it may come back before this node is Primary, and having
// crashed as one take itself for the source.
bool pair_arbiter::drop_link() {
    if (engine_->stands_alone) {
        return false;
    }
    // The engine does one thing after the other: it would wait for the end of a promotion that
    // waits for an answer. That one was for two, and fails.
    if (role_.is_commanded()) {
        wait_for(reason::promotion);
        questions_.answer_about_peer(fence_answer::void_now);
        return true;
    }
    // It is Primary already, and its word of that is on its way.
    if (role_.is_promoting() && !questions_.about_peer()) {
        wait_for(reason::promotion);
        return true;
    }
    wait_for(reason::link);
    wake_at(link_.drop());
    return true;
}

// An engine that meets a second Primary gives up by itself.
void pair_arbiter::let_peer_back(const resource_record& record) {
    const node_id self = settings_.self;
    const bool replaced =
        record.primary && record.primary != self && ports_.members().contains(*record.primary);
    // Who can't be primary as it is needs the peer for that.
    const bool ready = record.in_sync.contains(self) && has_data();
    const bool over = engine_->primary
                          ? record.primary == self
                          : replaced || !ready || (!role_.is_wanted() && !questions_.about_peer());
    if (!link_.is_dropped() || !over || parting_) {
        return;
    }
    if (engine_->connected) {
        wake_at(link_.is_back());
    } else if (engine_->stands_alone && !engine_->split_brain && !is_to_be_outdated(record)) {
        wake_at(link_.connect(*engine_));
    }
}

// From the loss of the link, or from the start of an engine that never had one. An engine that has
// lost the peer itself knows better when that one has asked last, and waits for so long before it
// is promoted.
bool pair_arbiter::wait_for_lease() {
    if (engine_->peer_lease != 0 && engine_->separated > engine_->started) {
        return false;
    }
    const instant until = std::max(engine_->separated, engine_->started) +
                          std::max(engine_->peer_lease, settings_.lease);
    if (ports_.now() >= until) {
        return false;
    }
    wait_for(reason::lease);
    wake_at(until);
    return true;
}

} // namespace lockstep::arbiter
