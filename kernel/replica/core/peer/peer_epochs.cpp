// The peer's epochs: when one ends, what is flushed before its BARRIER_ACK, and when the next
// begins.
#include "kernel/replica/core/peer/peer_epochs.hpp"

#include "kernel/replica/core/disk/disks.hpp"
#include "kernel/replica/core/peer/flush_pacing.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

using wire::command;

namespace {

// How long, and for how many writes, a flush is put off while writes go on and nobody waits for it.
// Meanwhile the sender keeps these writes in its activity log, and resyncs them if this node dies.
constexpr instant flush_put_off_min = milliseconds(50);
constexpr std::uint32_t put_off_writes_max = 1024;

} // namespace

peer_epochs::peer_epochs(peer& of, disk_management& disks)
    : peer_(of), context_(of.context), disks_(disks),
      pool_(context_.peer_pool.available() + 64, context_.memory.objects),
      put_off_(context_.clock, [this] { hurry(); }) {}

peer_epoch* peer_epochs::epoch_of(const peer_request& write) {
    return write.of != nullptr && write.of->serial == write.epoch_serial ? write.of : nullptr;
}

// The one that takes what arrives now; null, and the link dropped, if there are too many.
peer_epoch* peer_epochs::open_epoch() {
    peer_epoch* open = epochs_.back();
    if (open != nullptr && !open->ended) {
        return open;
    }
    open = pool_.take();
    if (open == nullptr) {
        peer_.protocol_error("too many barriers");
        return nullptr;
    }
    open->serial = next_serial_++;
    epochs_.push_back(*open);
    return open;
}

bool peer_epochs::is_durable_when_done(const peer_request& write) const {
    return write.op == disk_request::operation::write && write.size != 0 &&
           (write.flags & wire::data_flag::fua) != 0 && peer_.handshake.peer_is_lockstep() &&
           !peer_.net.allow_two_primaries;
}

bool peer_epochs::add(peer_request& write) {
    peer_epoch* const open = open_epoch();
    if (open == nullptr) {
        return false;
    }
    ++open->writes;
    ++open->active;
    open->durable += is_durable_when_done(write) ? 1 : 0;
    write.of = open;
    write.epoch_serial = open->serial;
    if (!open->holds_later && (!peer_.handshake.peer_is_lockstep() ||
                               (write.flags & wire::data_flag::send_write_ack) == 0)) {
        open->holds_later = true;
        ++holding_;
    }
    return true;
}

bool peer_epochs::hold_back(peer_request& write) {
    peer_epoch& last = *write.of;
    if (holding_ <= (last.holds_later ? 1U : 0U)) {
        return false;
    }
    last.waiting.push_back(write);
    ++waiting_;
    return true;
}

void peer_epochs::take_refused(intrusive_list<peer_request, in_waiting>& into) {
    for (peer_epoch* each : epochs_) {
        intrusive_list<peer_request, in_waiting> all;
        all.append(each->waiting);
        while (peer_request* write = all.pop_front()) {
            waiting_ -= write->is_refused() ? 1 : 0;
            (write->is_refused() ? into : each->waiting).push_back(*write);
        }
    }
}

bool peer_epochs::hold_write_over(const peer_request& read) const {
    return waiting_ > 0 && epochs_.any([&read](const peer_epoch& each) {
        return each.waiting.any([&read](const peer_request& write) {
            return write.target == read.target && overlap(write, read);
        });
    });
}

void peer_epochs::write_ended(peer_epoch& which) {
    --which.active;
    advance();
}

bool peer_epochs::add_refused() {
    peer_epoch* const open = open_epoch();
    if (open != nullptr) {
        ++open->writes;
    }
    return open != nullptr;
}

bool peer_epochs::ready(const peer_epoch& which) const {
    return which.ended && which.active == 0;
}

void peer_epochs::barrier_received(const wire::barrier& barrier) {
    peer_epoch* open = open_epoch();
    if (open == nullptr) {
        return;
    }
    open->ended = true;
    open->number = barrier.number;
    put_off_writes_ += open->writes;
    if (put_off_writes_ >= put_off_writes_max) {
        hurry();
        return;
    }
    if (!put_off_.armed()) {
        put_off_.arm(context_.now() + flush_put_off(flush_put_off_min, last_flush_, peer_.net));
    }
    advance();
}

void peer_epochs::hurry() {
    const peer_epoch* last = epochs_.back();
    if (last != nullptr) {
        due_through_ = last->ended ? last->serial : last->serial - 1;
    }
    put_off_writes_ = 0;
    put_off_.cancel();
    advance();
}

bool peer_epochs::flush_is_due(const peer_epoch& oldest) const {
    const bool flushes =
        any_volume(context_, [](const volume& each) { return each.options.disk_flushes; });
    return holding_ > 0 || oldest.failed || oldest.serial <= due_through_ || !flushes;
}

void peer_epochs::advance() {
    while (peer_epoch* oldest = epochs_.front()) {
        if (!ready(*oldest)) {
            return;
        }
        if (!oldest->flushed && oldest->writes > 0 && !flush_is_due(*oldest)) {
            return;
        }
        if (!oldest->flushed && oldest->writes > 0 && flush()) {
            return;
        }
        if (flushes_pending_ > 0 && oldest->serial <= flushing_through_) {
            return;
        }
        if (oldest->failed) {
            // The peer goes on thinking that we may lack these writes, and resyncs them.
            peer_.reconnect("writes of the peer can't be made durable here");
            return;
        }
        if (peer_.link.up) {
            peer_.link.send(channel::meta, 0, command::barrier_ack,
                            wire::barrier_ack{oldest->number, oldest->writes});
        }
        remove(*oldest);
        begin_waiting();
    }
}

void peer_epochs::remove(peer_epoch& which) {
    holding_ -= which.holds_later ? 1 : 0;
    epochs_.remove(which);
    pool_.give_back(which);
}

// For all epochs that are ready, in one go. False: there is nothing to be flushed.
bool peer_epochs::flush() {
    // Of earlier epochs, or for a connection that is gone: flushed() comes back here.
    if (flushes_pending_ > 0) {
        return true;
    }
    bool is_needed = false;
    for (peer_epoch* each = epochs_.front(); each != nullptr && ready(*each);
         each = epochs_.after(*each)) {
        each->flushed = true;
        is_needed |= each->durable != each->writes;
        flushing_through_ = each->serial;
    }
    if (!is_needed) {
        return false;
    }
    flush_began_ = context_.now();
    std::size_t slot = 0;
    for (auto& [number, target] : context_.volumes) {
        // A disk that is about to be detached has to keep its promises too.
        const bool in_use = target->disk != nullptr && target->attaching == nullptr;
        if (!in_use || !target->options.disk_flushes) {
            continue;
        }
        while (slot < flushes_.size() && flushes_[slot].request.under_way()) {
            ++slot;
        }
        LOCKSTEP_CHECK(slot < flushes_.size());
        epoch_flush& out = flushes_[slot++];
        out.given_up = false;
        out.owner = this;
        out.request = {};
        out.request.op = disk_request::operation::flush;
        out.request.device = backing::data;
        out.request.owner = &out;
        out.request.finished = [](disk_request& request, int error) {
            auto& ended = *static_cast<epoch_flush*>(request.owner);
            if (!ended.given_up) {
                ended.owner->flushed(request.volume, error);
            }
        };
        ++flushes_pending_;
        target->disk->submit(out.request);
    }
    return flushes_pending_ > 0;
}

void peer_epochs::flush_failed() {
    for (peer_epoch* each = epochs_.front(); each != nullptr && each->serial <= flushing_through_;
         each = epochs_.after(*each)) {
        each->lose_writes();
    }
}

void peer_epochs::flushed(volume_number number, int error) {
    --flushes_pending_;
    last_flush_ = context_.now() - flush_began_;
    if (error != 0) {
        flush_failed();
        if (peer_volume* target = peer_.find(number)) {
            disks_.io_error(target->own, disk_management::failed_operation::flush, 0, error);
        }
    }
    advance();
}

void peer_epochs::disk_lost() {
    for (peer_epoch* each : epochs_) {
        each->lose_writes();
    }
    context_.defer([this] { advance(); });
}

bool peer_epochs::has_failed() const {
    bool has = false;
    for (const peer_epoch* each : epochs_) {
        has |= each->failed;
    }
    return has;
}

void peer_epochs::link_lost(intrusive_list<peer_request, in_waiting>& held_back) {
    while (peer_epoch* each = epochs_.pop_front()) {
        held_back.append(each->waiting);
        pool_.give_back(*each);
    }
    holding_ = 0;
    waiting_ = 0;
    put_off_writes_ = 0;
    put_off_.cancel();
}

void peer_epochs::disk_given_up(const local_disk& disk) {
    for (epoch_flush& each : flushes_) {
        if (each.request.under_way() && !each.given_up && each.request.disk == &disk) {
            each.given_up = true;
            --flushes_pending_;
            flush_failed();
        }
    }
}

// The oldest write that no epoch holds back any more.
peer_request* peer_epochs::next_waiting() {
    for (peer_epoch* each : epochs_) {
        if (peer_request* write = each->waiting.pop_front()) {
            --waiting_;
            return write;
        }
        if (each->holds_later) {
            break;
        }
    }
    return nullptr;
}

// A write may end while it begins, and its epoch with it: so each is looked for anew.
void peer_epochs::begin_waiting() {
    while (waiting_ > 0) {
        peer_request* write = next_waiting();
        if (write == nullptr) {
            return;
        }
        peer_.writes.admit(*write);
    }
}

} // namespace lockstep::replica
