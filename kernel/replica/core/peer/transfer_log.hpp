// The sender's side of write ordering: which writes the peer may still lack, in epochs.
//
// An epoch is a set of writes with no order among them, over all volumes. It is closed when one of
// its writes has been completed to the application (a later write may depend on it), by a flush, at
// max-epoch-size, and when the kind of replication changes. BARRIER ends it on the wire: sent
// before the next write of a later epoch, or as soon as the send queue is dry. BARRIER_ACK means
// that the peer has it all; only then may the activity log forget these writes.
//
// A dry queue waits a moment for that next write, so that both are one packet to the network, if
// the peer has no use for the barrier before: one of ours under protocol C (see peer_epochs.hpp).
//
//     epochs_   oldest [acked?] -> ... -> [closed, barrier sent] -> [closed] -> current (open)
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/containers/intrusive_list.hpp"
#include "kernel/replica/containers/object_pool.hpp"
#include "kernel/replica/core/request.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

struct in_log {};

// Requests, linked by their halves for one peer.
class request_list {
public:
    explicit request_list(peer_id of = {}) : id_(of) {}
    void use_for(peer_id id) { id_ = id; }

    bool empty() const { return halves_.empty(); }
    auto begin() const { return list_iterator<request_list, app_request>(*this); }
    std::default_sentinel_t end() const { return {}; }
    app_request* front() const { return request_of(halves_.front()); }
    app_request* after(app_request& item) const { return request_of(halves_.after(item.at[id_])); }
    app_request* pop_front() { return request_of(halves_.pop_front()); }
    void push_back(app_request& item) {
        item.at[id_].request = &item;
        halves_.push_back(item.at[id_]);
    }
    void remove(app_request& item) { halves_.remove(item.at[id_]); }
    void append(request_list& other) { halves_.append(other.halves_); }

private:
    static app_request* request_of(peer_half* half) {
        return half != nullptr ? half->request : nullptr;
    }

    intrusive_list<peer_half, in_epoch> halves_;
    peer_id id_;
};

struct epoch : list_hook<in_log> {
    std::uint32_t number = 0;
    std::uint32_t writes = 0;      // DATA, TRIM and ZEROES packets of it
    std::uint32_t confirmed = 0;   // of these by CONFIRM_STABLE, and so not by BARRIER_ACK
    std::uint64_t link_serial = 0; // of the connection that it is for
    bool closed = false;
    bool barrier_sent = false;
    instant barrier_sent_at = 0;
    bool hurried = false;    // the peer was asked not to put off its flush
    bool conflicted = false; // a write lost against the other Primary: may never be acknowledged
    bool covers_earlier = false; // an empty write is in it: see transfer_log::send_empty_writes()
    request_list requests;
    // Flushes that wait for this epoch's BARRIER_ACK.
    request_list flushes;
    // Likewise; or for the link to be lost.
    std::vector<std::function<void()>> waiting;
};

class transfer_log {
public:
    using for_write = std::function<void(app_request&)>;

    transfer_log(peer& to, write_path& writes);

    // False: a write has to wait, and is woken when there is some. One that begins again leaves
    // its epoch behind, so there may be more of these than requests.
    bool make_room();
    // Puts a write that will be sent into the current epoch.
    void add(app_request& write);
    // Sends the barriers of all closed epochs before that one, or of all if it is null.
    void send_barriers(const epoch* before);
    void close_current();
    // Somebody waits for what was sent to be durable on the peer, or for room: it is to flush now.
    // (A Lockstep peer puts its flush off for a moment otherwise; UNPLUG_REMOTE tells it not to,
    // and means nothing to others.)
    void hurry();
    // The write was reported to the application.
    void completed(app_request& write);
    // It was refused for a write of the other Primary, and leaves its epoch to be sent again.
    void lost_conflict(app_request& write);
    // Nothing is left to send: barriers of closed epochs go out.
    void queue_ran_dry();
    // A flush is done when everything sent so far is acknowledged. False: nothing is outstanding,
    // or the peer has called each completed write stable.
    bool wait_for_all(app_request& flush);
    // Calls `then` when that is so, or when the link is lost.
    void when_acknowledged(std::function<void()> then);
    void link_lost();
    // The peer has not flushed a completed write, and this node could not send that again.
    bool has_unflushed_writes(const volume& target) const;
    // `on_stable` sees each write that the peer has flushed by that.
    void barrier_acknowledged(const wire::barrier_ack& ack, const for_write& on_stable = {});

    // The peer is gone for good: what it did not acknowledge is marked out of sync, and completed.
    void give_up_peer();
    // It has removed this volume, and goes on with the others: their epochs stand.
    void give_up_peer_of(volume& target);
    // Frozen, and the peer is back as sync target of this volume: what it gets so is not sent
    // again.
    void leave_to_resync(volume& target);
    // Writes that were kept for it, and are not sent again yet: its disk may lack what was
    // completed.
    bool owes_peer(const volume& target) const;
    // The peer is back, and is about to hear of our bitmap.
    void mark_what_peer_lacks();
    // The peer is back, and I/O was frozen meanwhile: what it has not acknowledged goes out again.
    void send_again(const for_write& send);

    // To volumes whose peer has something in its cache perhaps: the next barrier is behind that.
    void send_empty_writes();

    // Nothing that was sent waits for the peer's disk.
    bool drained() const;
    // Since when the peer owes the answer to a write or a barrier, for ko-count; `never` if none.
    instant oldest_sent() const;
    // When the peer has last acknowledged an epoch.
    instant last_progress() const { return last_progress_; }
    std::uint32_t epochs_open() const { return static_cast<std::uint32_t>(epochs_.size()); }

private:
    // `received`: what of that is still known; it ends with the new epochs.
    void send_empty_writes(request_list& received);
    epoch& current();
    bool may_put_off() const;
    void note_unstable(const epoch& which);
    bool is_stable_for(const app_request& flush) const;
    void retire(epoch& which, const for_write& on_stable);
    void join_conflicted();
    void end_waits(epoch& which);

    peer& peer_;
    resource_context& context_;
    write_path& write_path_;
    object_pool<epoch> pool_;
    intrusive_list<epoch, in_log> epochs_;
    epoch* unsent_ = nullptr; // the oldest whose barrier has not been sent
    instant last_flush_ = 0;  // how long an application has waited for the peer's
    timer put_off_;           // ends the waiting of barriers for a next write
    std::uint32_t next_number_ = 0;
    // The number of the newest epoch with a completed write that the peer's cache may hold.
    std::optional<std::uint32_t> newest_unstable_;
    instant last_progress_ = 0;
    bool room_wanted_ = false;
};

} // namespace lockstep::replica
