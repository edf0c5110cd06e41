// The receiver's side of write ordering: the epochs of the peer's writes.
//
// When an epoch has ended (BARRIER) and its writes are done, the disks are flushed, and only then
// BARRIER_ACK goes out: what is acknowledged is durable. One flush serves all epochs that are ready
// for it, and as long as nobody waits for it, it is put off for a moment, so that a busy disk is
// not flushed all the time.
//
// An epoch holds those behind it back if the sender may report a flush to its application without
// having our BARRIER_ACK: the in-kernel DRBD always, ours under the protocols A and B. Then nothing
// overtakes the barrier on its way to the disk. Under protocol C ours waits for BARRIER_ACK before
// it reports a flush, and for the write itself before it reports that: whatever depends on either
// has not even been sent, so there is no order left to be kept here, and later writes need not
// wait for our flush.
//
// An empty write comes of a sender that does not know whether we have flushed what an earlier
// connection brought, or have stored that we alone have a disk: it is done when all that came
// before it has been written.
//
//     event              first epochs, up to one that holds      epochs behind one that holds
//     DATA               to the disk                             waits in it
//     BARRIER            ends; flushed when idle and oldest      ends
//     write done         ack; flushed if ended, idle, oldest     -
//     flush done         BARRIER_ACK, removed                    their writes begin
#pragma once

#include <array>
#include <cstdint>

#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/containers/intrusive_list.hpp"
#include "kernel/replica/containers/object_pool.hpp"
#include "kernel/replica/core/request.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

struct in_receiver {};

struct peer_epoch : list_hook<in_receiver> {
    std::uint64_t serial = 0;
    std::array<std::byte, 4> number{};
    std::uint32_t writes = 0;
    std::uint32_t refused = 0; // writes that were answered by NEG_ACK
    std::uint32_t durable = 0; // writes with FUA, which need no flush
    std::uint32_t active = 0;  // writes not done, waiting ones included
    bool ended = false;
    bool holds_later = false; // writes of later epochs wait until it is durable
    bool flushed = false;     // or being flushed
    bool failed = false;      // some of it can't be made durable: never acknowledged
    intrusive_list<peer_request, in_waiting> waiting;

    // The sender has marked the refused writes, so only the others make the epoch fail.
    void lose_writes() { failed |= writes > refused; }
};

class peer_epochs {
public:
    peer_epochs(peer& of, disk_management& disks);

    // Puts a write that has arrived into the open epoch. False, and the link dropped, if there are
    // too many epochs.
    bool add(peer_request& write);
    // The same for one that is not done here: it counts.
    bool add_refused();
    // True if an earlier epoch holds back the write that was added last: it begins by itself.
    bool hold_back(peer_request& write);
    // Moves the waiting writes that were meant for a disk that is gone to `into`.
    void take_refused(intrusive_list<peer_request, in_waiting>& into);
    bool hold_write_over(const peer_request& read) const;
    // The one that the write is in; null if that was for an earlier connection.
    static peer_epoch* epoch_of(const peer_request& write);
    void write_ended(peer_epoch& which);

    void barrier_received(const wire::barrier& barrier);
    // UNPLUG_REMOTE: the peer waits for what has ended so far.
    void hurry();
    // A write of an open epoch is lost, and the peer has not marked it yet.
    bool has_failed() const;
    std::uint32_t open() const { return static_cast<std::uint32_t>(epochs_.size()); }

    // There are none any more. What they held back is put behind `held_back`.
    void link_lost(intrusive_list<peer_request, in_waiting>& held_back);
    // Its flushes are not waited for.
    void disk_given_up(const local_disk& disk);
    // What was written to a disk that is gone may not be durable.
    void disk_lost();

private:
    struct epoch_flush {
        disk_request request;
        peer_epochs* owner = nullptr;
        bool given_up = false; // by a forced detach: nobody waits for it
    };

    peer_epoch* open_epoch();
    bool is_durable_when_done(const peer_request& write) const;
    bool ready(const peer_epoch& which) const;
    bool flush_is_due(const peer_epoch& oldest) const;
    void advance();
    void remove(peer_epoch& which);
    bool flush();
    void flush_failed();
    void flushed(volume_number number, int error);
    peer_request* next_waiting();
    void begin_waiting();

    peer& peer_;
    resource_context& context_;
    disk_management& disks_;
    object_pool<peer_epoch> pool_;
    intrusive_list<peer_epoch, in_receiver> epochs_;
    std::uint64_t next_serial_ = 1;
    std::uint32_t holding_ = 0;           // epochs that hold later ones back
    std::uint32_t waiting_ = 0;           // writes that are held back
    std::array<epoch_flush, 16> flushes_; // one for each volume
    std::uint32_t flushes_pending_ = 0;
    std::uint64_t flushing_through_ = 0; // the last epoch that they cover
    std::uint64_t due_through_ = 0;      // up to this one nothing is put off
    std::uint32_t put_off_writes_ = 0;   // that have come since
    instant flush_began_ = 0;
    instant last_flush_ = 0; // how long it took
    timer put_off_;          // ends the putting off
};

} // namespace lockstep::replica
