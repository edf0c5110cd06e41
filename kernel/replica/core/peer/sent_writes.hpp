// The application's writes at one peer: their packets, its answers, and what it lacks of them. This
// is what moves a request's `peer_half`; the write path decides when a request begins and ends.
#pragma once

#include "kernel/replica/core/request.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

// Does a write go to the peer as data in this state; or as OUT_OF_SYNC?
bool sends_data(const state::peer_part& now);
bool sends_out_of_sync(const state::peer_part& now);

class sent_writes {
public:
    sent_writes(peer& to, write_path& writes);

    bool peer_gets_writes(volume& target) const;
    bool needs_peer_flush(const volume& target) const;
    // As ZEROES; else they go as data.
    bool peer_takes_zeroes() const;
    bool fits_link(const app_request& write) const;
    static constexpr const char* does_not_fit =
        "a write is larger than the peer's protocol version allows";
    // `why`: a literal, since it is logged later.
    void connect_again(const char* why);
    // A sync target has a write that our disk has yet to end: its blocks are still marked here.
    bool is_settling(const volume& target) const;
    // A control plane may number the write, by a packet of its own, between these two steps.
    void enter_epoch(app_request& write);
    void send(app_request& write, bool own_disk_counts);
    // The last byte of a write's DATA is in the socket.
    void handed_over(app_request& write);
    // The peer does not get it, or not for certain.
    void mark_out_of_sync(app_request& write);
    void tell_out_of_sync(const app_request& write);
    void clear_if_settled(app_request& write);
    bool safe_by_barrier_only(const app_request& write) const;

    // --- answers ---
    // RECV_ACK, WRITE_ACK, RS_WRITE_ACK, NEG_ACK, SUPERSEDED or RETRY_WRITE for a write of ours.
    void acknowledged(volume& target, wire::command code, const wire::block_ack& ack);
    void covered_by_barrier(app_request& write);
    void peer_lost(app_request& write);
    // True: the caller has to send the write again.
    bool prepare_resend(app_request& write);
    // Back after a moment it has what it had acknowledged (cannot_thaw() sees to that), and has not
    // lost its disk. It may not have flushed it.
    bool peer_has(const app_request& write) const;
    // Of a volume that the peer has removed. Still in its epoch: a late answer says nothing new.
    void peer_will_not_answer(app_request& write);
    // Before the peer hears of our bitmap: both disks are to become the same there.
    void mark_if_peer_lacks(app_request& write);
    void flush_reached_peer(app_request& flush, bool reached);
    // The peer's activity log is full, so it cannot wait for the end of the epoch.
    void confirmed_stable(const wire::confirm_stable& writes);

private:
    wanted_ack wanted_ack_of(bool when_written) const;
    void send_packet(app_request& write);

    peer& peer_;
    resource_context& context_;
    write_path& write_path_;
};

} // namespace lockstep::replica
