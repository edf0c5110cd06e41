// Decides when one of two nodes beside corosync's quorum device may go on alone. Sans I/O.
//
// The device votes for one partition at a time, but it keeps no record. It may therefore vote for a
// stale node after the current one has died. Its vote counts only for a node that it cannot have
// voted against since the last common view: that node has stayed quorate, on the same connection to
// the device. The algorithm ffsplit gives the vote to another partition only after this node has
// confirmed its withdrawal, or after the device has closed this connection.
//
// Plain fencing cannot decide beside the device, because the other node may already have continued
// with the device's vote. Each common view therefore selects one of the two for both nodes. A node
// gives up the old method before it promises that view, and uses the new one after it has opened.
//
// So that the device and a node may fail together, a node can claim that its fencing replaces the
// vote. Such a fencing must be confirmed within fencing_counts_for after the last contact. The
// other node then uses the vote only after vote_waits_for, or after it has fenced this one.
//
// tests/model/arbitration.pml checks these rules with NODES=2 and DEVICE=1 or 2.
#pragma once

#include <cstdint>

#include "daemon/arbiter/instant.hpp"

namespace lockstep::arbiter {

// Both nodes must use the same times. They cover a fence agent that logs in to a BMC.
constexpr instant vote_waits_for = 20'000'000'000;
constexpr instant fencing_counts_for = vote_waits_for / 8 * 7; // clocks may run apart

class quorum_device {
public:
    // What the two nodes have said at the start of a common view.
    struct terms {
        bool both_offer = false;
        bool has_claimed_fencing = false; // this node
        bool other_claims_fencing = false;
    };

    // These three return whether this node has just lost a claim, or may gain one. It then needs a
    // new common view. `connection` identifies the one to the device; 0 means none.
    bool connected(std::uint64_t connection);
    bool counted(bool is_quorate, bool is_alone);
    bool claim_fencing(bool is_claimed);

    // This node starts to form a view.
    void view_begins() { is_unbroken_ = connection_ != 0; }
    // It tells these two to the other node.
    bool is_offered() const { return is_unbroken_; }
    bool claims_fencing() const { return claims_fencing_; }
    // `was_sole`: it has decided alone until now, so the other node has not.
    void common_view_weighed(const terms& agreed, bool was_sole);
    // `is_latest`: this node has not asked for another view meanwhile.
    void common_view_opened(const terms& agreed, bool is_latest);
    // In an open common view: the other node was still in it at that time.
    void was_in_contact(instant when) { fence_until_ = when + fencing_counts_for; }
    // These two are for the only member of a group.
    void take_vote(instant now);
    void other_is_off(instant now);
    void is_not_alone() { alone_since_ = never; }

    bool may_take_vote() const { return may_take_vote_; }
    // It lasts until the next common view, because the other node cannot get a claim before that.
    bool has_vote() const { return has_vote_; }
    bool allows_fencing() const { return allows_fencing_; }
    // The device votes for this node, which may use that from this time on; never: it does not.
    instant waits_until() const;
    // A confirmed fencing would have the effect of the vote.
    bool would_win_by_fencing(instant now) const;

private:
    void note_gap() { is_unbroken_ = may_take_vote_ = false; }

    std::uint64_t connection_ = 0;
    bool is_granted_ = false;    // corosync calls this node quorate, although it is alone
    bool is_unbroken_ = false;   // there was no gap since view_begins()
    bool may_take_vote_ = false; // there was none since before the last common view
    bool has_vote_ = false;
    bool allows_fencing_ = true;

    bool claims_fencing_ = false;
    bool may_fence_ = false; // the other node knows that claim, and waits
    bool must_wait_ = false; // for the fencing that the other node has claimed
    instant fence_until_ = 0;
    instant alone_since_ = never;
};

} // namespace lockstep::arbiter
