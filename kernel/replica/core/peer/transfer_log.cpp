#include "kernel/replica/core/peer/transfer_log.hpp"

#include <utility>

#include <fmt/format.h>

#include "kernel/replica/core/application/write_path.hpp"
#include "kernel/replica/core/peer/flush_pacing.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

namespace {

// How long a barrier waits for a next write. When none comes the peer is told to flush at once.
constexpr instant barrier_put_off_min = milliseconds(10);

} // namespace

// Every request can be in an epoch of its own, and one more is open.
transfer_log::transfer_log(peer& to, write_path& writes)
    : peer_(to), context_(to.context), write_path_(writes),
      pool_(context_.memory.application_requests_max + 2, context_.memory.objects),
      put_off_(context_.clock, [this] { hurry(); }) {}

bool transfer_log::may_put_off() const {
    return peer_.net.protocol == options::protocol::c && peer_.handshake.peer_is_lockstep();
}

epoch& transfer_log::current() {
    epoch* last = epochs_.back();
    if (last == nullptr || last->closed) {
        if (pool_.available() == 0) {
            join_conflicted();
        }
        last = pool_.take();
        LOCKSTEP_CHECK(last != nullptr);
        last->number = next_number_++;
        last->requests.use_for(peer_.id);
        last->flushes.use_for(peer_.id);
        last->link_serial = peer_.link.serial;
        epochs_.push_back(*last);
        unsent_ = unsent_ == nullptr ? last : unsent_;
    }
    return *last;
}

bool transfer_log::make_room() {
    constexpr std::size_t least = 2; // one is kept for send_empty_writes()
    if (pool_.available() < least) {
        join_conflicted();
    }
    if (pool_.available() >= least ||
        (context_.has_send_buffer() && pool_.grow(2 * context_.memory.buffered_requests_max))) {
        return true;
    }
    room_wanted_ = true;
    hurry();
    return false;
}

void transfer_log::add(app_request& write) {
    epoch* open = &current();
    if (open->writes >= peer_.net.max_epoch_size) {
        close_current();
        open = &current();
    }
    ++open->writes;
    write.at[peer_.id].of = open;
    write.at[peer_.id].net_done = false;
    open->requests.push_back(write);
    if (write.completed) {
        note_unstable(*open);
    }
}

void transfer_log::note_unstable(const epoch& which) {
    if (!newest_unstable_ || static_cast<std::int32_t>(which.number - *newest_unstable_) > 0) {
        newest_unstable_ = which.number;
    }
}

// Such a flush finds the peer as it is when all epochs are acknowledged.
bool transfer_log::is_stable_for(const app_request& flush) const {
    return !newest_unstable_ && peer_.of(*flush.target).answers_stable && peer_.link.up &&
           !flush.target->write_back.has_open_writes() && !peer_.net.allow_two_primaries &&
           epochs_.front()->link_serial == peer_.link.serial;
}

void transfer_log::close_current() {
    epoch* last = epochs_.back();
    if (last == nullptr || last->closed || last->writes == 0) {
        return;
    }
    last->closed = true;
    if (peer_.link.up && peer_.link.idle(channel::data)) {
        queue_ran_dry();
    }
}

void transfer_log::hurry() {
    close_current();
    epoch* last = epochs_.back();
    if (last == nullptr || !last->closed || last->hurried || !peer_.link.up ||
        last->link_serial != peer_.link.serial || !peer_.handshake.peer_is_lockstep()) {
        return;
    }
    last->hurried = true;
    send_barriers(nullptr);
    peer_.link.send_empty(channel::data, 0, wire::command::unplug_remote);
}

void transfer_log::completed(app_request& write) {
    const peer_half& half = write.at[peer_.id];
    if (half.of != nullptr && !half.is_stable) {
        note_unstable(*half.of);
    }
    if (half.of != nullptr && half.of == epochs_.back()) {
        close_current();
    }
}

// The in-kernel DRBD never acknowledges that epoch: the write needs a later one, which counts for
// both.
void transfer_log::lost_conflict(app_request& write) {
    epoch& spoiled = *std::exchange(write.at[peer_.id].of, nullptr);
    spoiled.conflicted = true;
    spoiled.requests.remove(write);
    if (&spoiled == epochs_.back() && !peer_.handshake.peer_is_lockstep()) {
        spoiled.closed = true; // its barrier goes before the next write
    }
}

// A write that loses again and again leaves an epoch behind each time.
void transfer_log::join_conflicted() {
    for (epoch* each = epochs_.front(); each != epochs_.back();) {
        epoch& next = *epochs_.after(*each);
        if (each->conflicted && each->barrier_sent && each->requests.empty()) {
            next.flushes.append(each->flushes);
            next.waiting.insert(next.waiting.end(), each->waiting.begin(), each->waiting.end());
            if (newest_unstable_ == each->number) {
                note_unstable(next);
            }
            epochs_.remove(*each);
            pool_.give_back(*each);
        }
        each = &next;
    }
}

// Of the closed epochs, which come first. A peer that is slow to acknowledge leaves many behind
// whose barriers are sent: they are not looked at again.
void transfer_log::send_barriers(const epoch* before) {
    // One for a connection that is gone is sent again, or given up.
    while (unsent_ != nullptr && unsent_ != before && unsent_->closed &&
           unsent_->link_serial == peer_.link.serial) {
        epoch& due = *unsent_;
        // Sending may drop the link, and all epochs with it.
        unsent_ = epochs_.after(due);
        due.barrier_sent = true;
        due.barrier_sent_at = context_.now();
        wire::barrier barrier;
        // The number is opaque to the peer; ours is little-endian everywhere.
        store_little(barrier.number.data(), due.number);
        peer_.link.send(channel::data, 0, wire::command::barrier, barrier);
    }
    if (unsent_ == nullptr || !unsent_->closed) {
        put_off_.cancel();
    }
}

void transfer_log::queue_ran_dry() {
    if (!peer_.link.up || !peer_.is_connected()) {
        return;
    }
    if (!may_put_off()) {
        send_barriers(nullptr);
    } else if (unsent_ != nullptr && unsent_->closed && !put_off_.armed()) {
        put_off_.arm(context_.now() + flush_put_off(barrier_put_off_min, last_flush_, peer_.net));
    }
}

bool transfer_log::wait_for_all(app_request& flush) {
    close_current();
    epoch* last = epochs_.back();
    if (last == nullptr || last->writes == 0 || is_stable_for(flush)) {
        return false;
    }
    last->flushes.push_back(flush);
    return true;
}

void transfer_log::when_acknowledged(std::function<void()> then) {
    close_current();
    epoch* last = epochs_.back();
    if (last == nullptr || last->writes == 0) {
        then();
        return;
    }
    last->waiting.push_back(std::move(then));
    hurry();
}

void transfer_log::end_waits(epoch& which) {
    for (auto& then : which.waiting) {
        context_.defer(std::move(then));
    }
    which.waiting.clear();
}

void transfer_log::link_lost() {
    for (epoch* each : epochs_) {
        end_waits(*each);
    }
}

// Only a write that is kept can be sent again. Under protocol A a Primary without its disk goes on,
// and its next flush reports the possible loss.
bool transfer_log::has_unflushed_writes(const volume& target) const {
    if (peer_.net.protocol == options::protocol::a && !target.has_disk(disk::up_to_date)) {
        return false;
    }
    for (epoch* each : epochs_) {
        if (each->covers_earlier) {
            return true;
        }
        for (app_request* write : each->requests) {
            if (write->target == &target && write->completed && !write->kept) {
                return true;
            }
        }
    }
    return false;
}

void transfer_log::barrier_acknowledged(const wire::barrier_ack& ack, const for_write& on_stable) {
    const std::uint32_t number = load_little<std::uint32_t>(ack.number.data());
    epoch* oldest = epochs_.front();
    // 8.4.11 never acknowledges an epoch with a conflicting write; a later one counts for it.
    while (oldest != nullptr && oldest->conflicted && oldest->barrier_sent &&
           oldest->number != number) {
        retire(*oldest, on_stable);
        oldest = epochs_.front();
    }
    if (oldest == nullptr || !oldest->barrier_sent || oldest->number != number ||
        oldest->writes - oldest->confirmed != ack.set_size) {
        peer_.protocol_error(
            fmt::format("BARRIER_ACK {} for {} writes does not fit barrier {} for {} writes",
                        number, ack.set_size, oldest != nullptr ? oldest->number : 0,
                        oldest != nullptr ? oldest->writes : 0));
        return;
    }
    last_progress_ = context_.now();
    if (!oldest->flushes.empty()) {
        last_flush_ = context_.now() - oldest->barrier_sent_at;
    }
    retire(*oldest, on_stable);
    pool_.shrink();
}

void transfer_log::retire(epoch& which, const for_write& on_stable) {
    while (app_request* write = which.requests.pop_front()) {
        write->at[peer_.id].of = nullptr;
        if (on_stable) {
            on_stable(*write);
        }
        peer_.sent.covered_by_barrier(*write);
    }
    while (app_request* flush = which.flushes.pop_front()) {
        peer_.sent.flush_reached_peer(*flush, true);
    }
    end_waits(which);
    if (newest_unstable_ == which.number) {
        newest_unstable_.reset();
    }
    epochs_.remove(which);
    pool_.give_back(which);
    if (std::exchange(room_wanted_, false)) {
        write_path_.thawed();
    }
}

void transfer_log::give_up_peer() {
    unsent_ = nullptr;
    while (epoch* oldest = epochs_.pop_front()) {
        while (app_request* write = oldest->requests.pop_front()) {
            write->at[peer_.id].of = nullptr;
            peer_.sent.peer_lost(*write);
        }
        while (app_request* flush = oldest->flushes.pop_front()) {
            peer_.sent.flush_reached_peer(*flush, false);
        }
        pool_.give_back(*oldest);
    }
    newest_unstable_.reset();
    pool_.shrink();
    for (auto& [number, each] : context_.volumes) {
        write_conflicts::give_up_postponed(*each);
    }
}

void transfer_log::give_up_peer_of(volume& target) {
    for (epoch* each = epochs_.front(); each != nullptr; each = epochs_.after(*each)) {
        for (app_request* write : each->requests) {
            if (write->target == &target) {
                peer_.sent.peer_will_not_answer(*write);
            }
        }
    }
}

void transfer_log::leave_to_resync(volume& target) {
    const auto take_out = [&target](auto& list, auto lost) {
        for (app_request* each : list) {
            if (each->target == &target) {
                list.remove(*each);
                lost(*each);
            }
        }
    };
    for (epoch* each = epochs_.front(); each != nullptr; each = epochs_.after(*each)) {
        take_out(each->requests, [this](app_request& write) {
            write.at[peer_.id].of = nullptr;
            peer_.sent.peer_lost(write);
        });
        take_out(each->flushes,
                 [this](app_request& flush) { peer_.sent.flush_reached_peer(flush, false); });
    }
    write_conflicts::give_up_postponed(target);
}

void transfer_log::mark_what_peer_lacks() {
    for (epoch* each : epochs_) {
        for (app_request* write : each->requests) {
            peer_.sent.mark_if_peer_lacks(*write);
        }
    }
}

bool transfer_log::owes_peer(const volume& target) const {
    for (epoch* each = epochs_.front(); each != nullptr && each->link_serial != peer_.link.serial;
         each = epochs_.after(*each)) {
        for (app_request* write : each->requests) {
            if (write->target == &target && write->kept) {
                return true;
            }
        }
    }
    return false;
}

void transfer_log::send_again(const for_write& send) {
    // Each volume that is connected may ask for it: the peer answers for what it gets once.
    epoch* first = epochs_.front();
    if (first == nullptr || first->link_serial == peer_.link.serial) {
        return;
    }
    // Taken out first: sending puts them into new epochs.
    intrusive_list<epoch, in_log> old;
    old.append(epochs_);
    request_list flushes(peer_.id);
    request_list received(peer_.id);
    unsent_ = nullptr;
    newest_unstable_.reset();
    bool some_lost = false;
    while (epoch* oldest = old.pop_front()) {
        bool some_completed = false;
        while (app_request* write = oldest->requests.pop_front()) {
            write->at[peer_.id].of = nullptr;
            if (write_path::may_be_lost(*write)) {
                some_lost = true;
                write->target->has_lost_writes = true;
            }
            if (peer_.sent.peer_has(*write)) {
                peer_.of(*write->target).may_cache_writes = true;
                received.push_back(*write);
            } else {
                some_completed |= write->completed && write->kept;
                if (peer_.sent.prepare_resend(*write)) {
                    send(*write);
                }
            }
        }
        while (app_request* flush = oldest->flushes.pop_front()) {
            if (peer_.of(*flush->target).lacks_it()) {
                peer_.sent.flush_reached_peer(*flush, false);
                continue;
            }
            if (some_lost) {
                flush->target->has_lost_writes = false; // this flush reports it
                peer_.sent.flush_reached_peer(*flush, false);
            } else if (peer_.of(*flush->target).state.peer_disk < disk::inconsistent) {
                // Nothing flushes the disk that it had, which counts until somebody says otherwise.
                peer_.sent.flush_reached_peer(*flush, false);
            } else {
                flushes.push_back(*flush);
            }
        }
        pool_.give_back(*oldest);
        if (some_completed) {
            close_current(); // as their completion did the first time
        }
    }
    send_empty_writes(received);
    while (app_request* write = received.pop_front()) {
        peer_.sent.covered_by_barrier(*write); // nothing would tell when it is flushed
    }
    write_path_.gate_moved();
    while (app_request* flush = flushes.pop_front()) {
        if (!wait_for_all(*flush)) {
            peer_.sent.flush_reached_peer(*flush, true);
        }
    }
}

// What the peer has of the old epochs has not been flushed there for all we know, and those epochs
// are gone. An empty write comes behind it on that node, and ends a new epoch: flushes wait for
// that one. (The in-kernel DRBD has nothing of the kind, but see generation_probe.hpp.)
void transfer_log::send_empty_writes() {
    request_list none(peer_.id);
    send_empty_writes(none);
}

void transfer_log::send_empty_writes(request_list& received) {
    for (auto& [number, each] : context_.volumes) {
        if (!std::exchange(peer_.of(*each).may_cache_writes, false) || !peer_.link.up ||
            !sends_data(peer_.of(*each).state) || !peer_.handshake.peer_is_lockstep()) {
            continue;
        }
        epoch& open = current();
        send_barriers(&open);
        ++open.writes;
        open.covers_earlier = true;
        note_unstable(open);
        for (app_request* write : received) {
            if (write->target == each.get()) {
                received.remove(*write);
                write->at[peer_.id].of = &open;
                write->at[peer_.id].sent_at = context_.now();
                open.requests.push_back(*write);
            }
        }
        peer_volume& there = peer_.of(*each);
        peer_.link.send_data(there, wire::command::data, {.sequence = ++there.sequence}, {}, {});
        close_current();
    }
}

bool transfer_log::drained() const {
    epoch* oldest = epochs_.front();
    return oldest == nullptr || (oldest->writes == 0 && oldest == epochs_.back());
}

instant transfer_log::oldest_sent() const {
    for (epoch* each : epochs_) {
        bool has_acknowledged = false;
        for (app_request* write : each->requests) {
            if (write->at[peer_.id].net == net_part::sent) {
                return write->at[peer_.id].sent_at;
            }
            has_acknowledged |= write->at[peer_.id].net == net_part::acknowledged;
        }
        // An epoch stays open while its writes wait for another disk. This peer owes nothing then.
        if (has_acknowledged && each->barrier_sent) {
            return each->barrier_sent_at;
        }
    }
    return never;
}

} // namespace lockstep::replica
