// Decides when the vote of corosync's quorum device counts for one of two nodes. Sans I/O.
//
// The device votes for one partition at a time, but it keeps no record. It may therefore vote for a
// stale node after the current one has died. Its vote counts only for a node that it cannot have
// voted against since the last common view: that node has stayed quorate, on the same connection to
// the device. The algorithm ffsplit gives the vote to another partition only after this node has
// confirmed its withdrawal, or after the device has closed this connection.
//
// Fencing cannot decide beside the device, because the other node may already have continued with
// the device's vote. Each common view therefore selects one of the two for both nodes. A node gives
// up the old method before it promises that view, and uses the new one after the view has opened.
//
// tests/model/arbitration.pml checks these rules with NODES=2 DEVICE=1.
#pragma once

#include <cstdint>

namespace lockstep::arbiter {

class quorum_device {
public:
    // These two return whether this node has just lost its claim, or may gain one. It then needs a
    // new common view. `connection` identifies the one to the device; 0 means none.
    bool connected(std::uint64_t connection);
    bool counted(bool is_quorate, bool is_alone);

    // This node starts to form a view.
    void view_begins() { is_unbroken_ = connection_ != 0; }
    // It tells the other node that it could use the device.
    bool is_offered() const { return is_unbroken_; }
    void common_view_weighed(bool both_offer);
    // `is_latest`: this node has not asked for another view meanwhile.
    void common_view_opened(bool both_offer, bool is_latest);
    // This node is the only member of its group.
    void take_vote() { has_vote_ |= may_take_vote_ && is_granted_; }

    bool may_take_vote() const { return may_take_vote_; }
    // It lasts until the next common view, because the other node cannot get a claim before that.
    bool has_vote() const { return has_vote_; }
    bool allows_fencing() const { return allows_fencing_; }

private:
    void note_gap() { is_unbroken_ = may_take_vote_ = false; }

    std::uint64_t connection_ = 0;
    bool is_granted_ = false;    // corosync calls this node quorate, although it is alone
    bool is_unbroken_ = false;   // there was no gap since view_begins()
    bool may_take_vote_ = false; // there was none since before the last common view
    bool has_vote_ = false;
    bool allows_fencing_ = true;
};

} // namespace lockstep::arbiter
