// Asking the user's fence-peer handler whether a Primary may go on without one of the two disks.
//
// What is asked, and how the handler is called (`drbdadm VERB RESOURCE`, DRBD_FENCE_REASON):
//
//   question     verb        reason         when
//   peer         fence-peer  peer-lost      a Primary has lost the link
//   peer         fence-peer  promotion      a node is to become Primary and does not know its peer
//   peer_disk    fence-disk  peer-disk      connected Primary: the peer's disk is not UpToDate
//   peer_disk    fence-disk  write-refused  connected Primary: NEG_ACK for a write
//   own_disk     fence-disk  own-disk       connected Primary: its own disk is not UpToDate
//   -            fence-disk  unconfirmed-disk  before a promotion: see confirm_disks()
//
// The first question is DRBD's, asked by every policy but dont-care. The others are ours: with
// resource-and-stonith every acknowledged write is on both disks, or somebody has put on record
// that one of them does not count any more. They are asked with that policy only. A handler that
// knows nothing of reasons would take the peer for the culprit, and could shoot the node that has
// the only good data, or one whose disk was detached for repair; so these come as a verb of their
// own, which our drbdadm runs only for a handler that knows DRBD_FENCE_REASON, and answers
// with 3 otherwise. Then the Primary goes on as DRBD does. Nothing of it shows on the wire.
//
//   exit   meaning                       peer lost: the peer's disk becomes    a disk lost
//   3      Inconsistent or worse         Inconsistent                          go on
//   4      outdated / fenced             Outdated                              go on
//   5      unreachable, assumed dead     Outdated, if our disk is UpToDate     go on
//   6      it is Primary                 -, ours becomes Outdated              stay frozen
//   7      shot                          Outdated                              go on
//   other  the handler is broken         nothing: frozen I/O stays frozen      stay frozen
//
// A broken handler is called again, with growing pauses, while the Primary needs its answer.
// A Primary can't become Outdated: after 6 it stays frozen until it is demoted.
//
// An answer counts only for the condition for which it was asked. The condition changes, and every
// open question with it, when a connection is made or lost, and when the disk in question is
// UpToDate again: then I/O goes on by itself, or the new state asks anew. A disk that gets worse
// changes nothing: who goes on without it may do so whatever is left of it.
//
// A question that freezes I/O has no time limit as long as its condition holds: the handler may
// have to wait for a quorum. From when it is void the limit of all handlers applies. Nothing else
// waits for the answer.
//
// Source: Linux 6.1 drivers/block/drbd/drbd_nl.c (conn_try_outdate_peer).
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "kernel/options/options.hpp"
#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/state/types.hpp"

namespace lockstep::replica {

class fencing {
public:
    explicit fencing(machinery& all);

    // Whether a Primary without a connection has something to ask.
    bool needs_answer() const;
    // A Primary has lost the peer.
    void peer_lost();
    // It has lost it with its engine. That is no reason to turn the peer off: frozen, it gives it
    // some seconds to connect before it asks.
    void engine_replaced();
    // Given: the peer is known to be out (Outdated or worse). Refused: this node is.
    enum class consent : std::uint8_t { given, refused, open };
    // For a promotion.
    void ask(std::function<void(consent)> done);
    // Likewise: a disk is called UpToDate beside a peer that has come back with none, though the
    // disk which that one lacks may be newer. 6 refuses, and so does a handler that is broken.
    bool has_unconfirmed_disk() const;
    void confirm_disks(std::function<void(bool)> done);

    // Repeats the questions whose handler has failed, if they are still open.
    void repeat_failed();

    // The answer to that question before it is asked, from who would have been asked.
    void peer_is_excluded();

    // Every change of a volume's state passes here.
    void state_moved(volume& target, const state::volume_state& before,
                     const state::volume_state& after);
    // NEG_ACK: the peer has not written something, whatever it says of its disk. Called before the
    // write can be completed.
    void write_refused(volume& target);
    // As source: with every volume in sync again, what was done against the peer can be undone.
    void resync_finished();
    // The handshake found that this Primary would have to be sync target. What it writes now would
    // be lost: with resource-and-stonith or rr-conflict violently it stays frozen, whatever a
    // handler says, until it is demoted (or resume-io).
    void peer_is_newer();
    bool superseded() const { return superseded_; }
    void supersede();
    // During a demotion: what is frozen ends with errors, if that is forced or we are superseded.
    void fail_frozen_requests();
    // I/O is held for one of the two disks, or was refused, in this very connection: that a volume
    // comes or goes is no answer.
    bool holds() const;
    // Held for one of the two disks: the question is open whether it still counts.
    bool holds_for_disk() const;
    // The peer was lost before anybody had said that our missing disk does not count: what only the
    // peer has may be overruled by that disk.
    bool unanswered() const { return unanswered_; }
    // Nor has anybody said since that the peer does not count: it may have gone on without us.
    bool undecided() const { return unanswered_ && !peer_is_out(); }
    // Connected with all volumes that the peer has: newer data it had none.
    void peer_is_back();
    // resume-io: the administrator has answered.
    void overruled();

    // The strictest policy of all volumes with a disk that could go on.
    options::fencing policy() const;
    // A handler runs whose answer will count.
    bool asking() const;

private:
    enum class subject : std::uint8_t { peer, peer_disk, own_disk };
    static constexpr std::array all_subjects{subject::peer, subject::peer_disk, subject::own_disk};

    // Whether I/O is held for a disk. Excused: it is on record that it does not count.
    enum class standing : std::uint8_t { good, open, excused };

    struct question {
        subject about;
        std::string_view reason; // static storage
        std::uint64_t condition;
        std::uint64_t helper;
        bool limited;
        std::vector<std::function<void(consent)>> waiting; // promotions
    };

    void pose(subject about, std::string_view reason, std::function<void(consent)> done);
    void ask_if_still_lost();
    void limit(question& which);
    void change_condition(subject about);
    void end_superseded();
    void disk_lost(subject about, std::string_view reason);
    void answered(std::uint64_t helper, int exit_code);
    void schedule_repeat(const question& failed);
    void take_peer_answer(int exit_code);
    void take_peer_for(state::disk what);
    void go_on_from_refused_writes();
    void take_disk_answer(subject about, int exit_code);
    void outdate_self();
    void not_even_consistent();
    void thaw_if_settled();
    bool peer_is_out() const;
    bool usable_disk() const;

    standing& of(subject about) { return standing_[static_cast<std::size_t>(about)]; }
    std::string_view& failed_reason(subject about) {
        return failed_reasons_[static_cast<std::size_t>(about)];
    }
    std::uint64_t& condition(subject about) { return conditions_[static_cast<std::size_t>(about)]; }

    machinery& all_;
    timer peer_overdue_; // after engine_replaced()
    timer repeat_;
    std::array<std::string_view, all_subjects.size()> failed_reasons_{}; // empty: nothing to repeat
    unsigned failures_ = 0;                                              // in a row
    std::array<standing, all_subjects.size()> standing_{};
    std::array<std::uint64_t, all_subjects.size()> conditions_{};
    std::vector<question> questions_; // whose handlers run
    bool unanswered_ = false;
    bool superseded_ = false;
    std::uint64_t superseded_in_ = 0; // the link, or the last one
};

} // namespace lockstep::replica
