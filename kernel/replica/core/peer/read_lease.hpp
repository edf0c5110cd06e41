// How long a Primary may complete reads from its own disk without having heard of its peer.
//
// One that was cut off, or stood still for a while, does not know that its peer was promoted in its
// place and has newer data. Writes need the peer's answer; a read from the own disk does not. So it
// is completed only under a lease:
//
//   runs       from the sending of the last PING that the peer has answered
//   lasts      as long as this engine has told the peer (CONNECTION_FEATURES), less an eighth:
//              clocks that are being corrected run apart by so much
//   is needed  with fencing resource-and-stonith and a Lockstep peer, from connect on. Not by who
//              goes on alone: fence-peer (or resume-io) has decided then that the peer is out
//   is waited  by who is promoted without the peer, from the last PING of the peer on; by an engine
//   out        that has not met it, from its own start on, for as long as its own lease. Its daemon
//              waits, too: it knows of links that an engine before this one has lost
//
// The clock is looked at when the disk has answered. So a read whose answer is held up only after
// that has begun before, and may return what was true then.
//
//     idle, or all reads older than half a lease    nothing is asked
//     a read begins in the second half              PING, and the read does not wait for it
//     a read ends without a lease                   held: PING, if none is under way
//     the peer answers; or I/O goes on alone        held reads end
//     demoted because its data does not count       held reads end with errors, as writes do
//
// These PINGs have no time limit: a peer that is slow is not lost for the sake of reads. A link
// that is broken is found out by keepalive.
#pragma once

#include <cstdint>
#include <optional>

#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/core/request.hpp"

namespace lockstep::replica {

class read_lease {
public:
    // length_ms: 0 for none, else at most read_lease_ms_max.
    read_lease(peer& from, std::uint32_t length_ms);

    // --- our own reads ---
    // The PINGs up to this one were answered.
    void answered(std::uint64_t ping);
    void link_lost() { asked_.ping = 0; }

    bool can_be_needed() const { return peer_is_lockstep_ && length_ms_ != 0; }
    bool is_held() const;
    bool is_half_over() const;
    // Sends a PING unless one is under way, and only in the second half of the lease.
    void renew();
    void renew_now();
    // By ports::lease_time(): the end of our lease, and of the one that we granted.
    instant held_until() const { return until_; }
    instant granted_until() const;

    // --- the peer's ---
    // A connection is made. The length is what the peer said, 0 if it is not Lockstep.
    void peer_met(bool is_lockstep, std::uint64_t length_ms);
    // Its PING is about to be answered.
    void peer_asked();

    // What we tell a peer.
    std::uint32_t offered_ms() const { return length_ms_; }
    // Of the last peer; none before there was one.
    std::optional<std::uint32_t> peer_length_ms() const { return peer_length_ms_; }
    bool peer_was_lockstep() const { return peer_is_lockstep_; }

private:
    peer& peer_;
    resource_context& context_;
    const std::uint32_t length_ms_;
    const instant usable_; // of it
    bool peer_is_lockstep_ = false;
    std::optional<std::uint32_t> peer_length_ms_;
    // Of ports::lease_time(), but for ask_from_, which is of now(): it only spares questions.
    struct {
        std::uint64_t ping = 0; // as keepalive counts; 0: none is under way
        instant sent = 0;
        instant event = 0;
    } asked_;
    instant until_ = 0;
    instant ask_from_ = 0;
    // At the beginning: by an engine before this one, whose end the peer may not have noticed yet.
    instant peer_asked_;
};

} // namespace lockstep::replica
