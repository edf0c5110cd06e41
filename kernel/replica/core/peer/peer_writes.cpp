#include "kernel/replica/core/peer/peer_writes.hpp"

#include <algorithm>
#include <cerrno>

#include "kernel/base/marker.hpp"
#include "kernel/replica/core/disk/disks.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

using wire::command;
namespace data_flag = wire::data_flag;

peer_writes::peer_writes(peer& of, disk_management& disks)
    : peer_(of), context_(of.context), disks_(disks) {}

void peer_writes::write_received(peer_volume& target, const wire::data_header& head,
                                 std::uint32_t size, buffer_ref data) {
    if (!peer_.requests.check_range(target, command::data, head.sector, size)) {
        return;
    }
    peer_request* write =
        peer_.requests.take(target, peer_request::kind::write, head.sector, size, head.block_id);
    LOCKSTEP_CHECK(write != nullptr); // place_data() kept some back
    write->op = size == 0 ? disk_request::operation::flush : disk_request::operation::write;
    write->sequence = head.sequence;
    write->flags = head.flags;
    write->buffer = std::move(data);
    received(*write);
}

void peer_writes::discard_received(peer_volume& target, command code,
                                   const wire::discard& discard) {
    if (!peer_.requests.check_range(target, code, discard.sector, discard.size_bytes)) {
        return;
    }
    peer_request* write = peer_.requests.take_or_drop(
        target, peer_request::kind::write, discard.sector, discard.size_bytes, discard.block_id);
    if (write == nullptr) {
        return;
    }
    // Deterministic on both sides: zeros, deallocated where that may be.
    write->op = code == command::trim && peer_.link.rules.has_write_zeroes()
                    ? disk_request::operation::discard
                    : disk_request::operation::write_zeroes;
    write->sequence = discard.sequence;
    write->flags = discard.flags;
    received(*write);
}

void peer_writes::refuse(volume_number number, std::uint64_t sector, std::uint32_t size,
                         std::uint64_t block_id) {
    stream_position += size / 512;
    if (!peer_.epochs.add_refused() || block_id == 0) {
        return; // an empty one only ends an epoch: see transfer_log::send_empty_writes()
    }
    peer_.link.send(channel::meta, number, command::neg_ack,
                    wire::block_ack{sector, block_id, size, 0});
}

void peer_writes::received(peer_request& write) {
    peer_volume& target = *write.target;
    const auto& rules = peer_.link.rules;
    if (write.size == 0) {
        write.flags = 0; // BARRIER_ACK is all the answer it gets
    } else if (!rules.has_ack_flags()) {
        write.flags &= ~(data_flag::send_receive_ack | data_flag::send_write_ack);
        if (peer_.net.protocol == options::protocol::c ||
            (write.flags & data_flag::may_set_in_sync) != 0) {
            write.flags |= data_flag::send_write_ack;
        } else if (peer_.net.protocol == options::protocol::b) {
            write.flags |= data_flag::send_receive_ack;
        }
    }
    if (target.state.connection == connection::verify_s) {
        spoil_comparisons(target.own, write, peer_request::kind::verify_read);
    }
    target.held_log.write_received(write);
    if (!peer_.epochs.add(write)) {
        peer_.requests.release(write);
        return;
    }
    write.failed = !target.own.has_disk();
    stream_position += write.sectors();
    const bool is_accepted = context_.plane->writes.accept(write);
    ++target.counters.unacked;
    if ((write.flags & data_flag::send_receive_ack) != 0) {
        peer_.requests.send_ack(write, command::recv_ack);
        --target.counters.unacked;
    }
    if (is_accepted && write.size != 0) {
        context_.rollback.write_arrives(peer_);
    }
    if (!is_accepted) {
        done(write, EIO);
    } else if (write.is_refused() || !peer_.epochs.hold_back(write)) {
        admit(write);
    }
}

// A block is compared that is another one on the two disks now. Verify: the peer's digest may be of
// what this write, which our disk does not have yet, has made of it. Resync by checksums: ours is
// of what was there before our disk failed this write in the middle.
void peer_writes::spoil_comparisons(volume& target, const peer_request& write,
                                    peer_request::kind compared) {
    for (peer_request* each : target.peer_requests) {
        if (each->what == compared) {
            each->failed |= overlap(*each, write);
        }
    }
}

void peer_writes::out_of_sync_received(peer_volume& target, const wire::block_range& range) {
    if (!peer_.requests.check_range(target, command::out_of_sync, range.sector, range.size_bytes)) {
        return;
    }
    if (target.own.disk != nullptr) {
        target.bits().set(range.sector, range.size_bytes / 512);
    }
}

// The volume may have another size by now, so a range beyond it is no error.
void peer_writes::log_hint_received(peer_volume& target, const wire::block_range& range) {
    volume& own = target.own;
    if (own.has_disk() && own.disk->log != nullptr && own.options.al_updates &&
        !own.log_suspended && own.move == nullptr && range.sector < own.size_sectors) {
        own.disk->expect_write(activity_log::extent_of_sector(range.sector));
        own.disk->pump_log();
    }
}

// --- to the disk ---

void peer_writes::admit(peer_request& write) {
    peer_volume& target = *write.target;
    if (peer_.conflicts.answer_missing(write)) {
        target.own.peer_waiting_overlap.push_back(write);
        return;
    }
    if (peer_.requests.current(write)) {
        peer_.conflicts.sequence_seen(target, write.sequence);
    }
    if (!target.own.has_disk()) {
        if (target.own.state.disk >= disk::inconsistent) {
            context_.log(log_level::error, target, "no disk for a write of the peer");
        }
        done(write, EIO);
        return;
    }
    if (write.is_refused()) {
        done(write, EIO);
        return;
    }
    if (write.size == 0) {
        if (context_.plane->writes.protection_of(write) == write_protection::not_ready) {
            wait_for_metadata(write);
        } else {
            begin_flush(write);
        }
        return;
    }
    // The cheap question first: of many writes to one block all but one get no further.
    const interval_set::node* const first =
        target.own.in_flight.first_overlap(write.sector, write.sectors());
    if ((first != nullptr && first->owner == nullptr) ||
        peer_requests::waits_before(target.own, write)) {
        target.own.peer_waiting_overlap.push_back(write);
        return;
    }
    switch (peer_.conflicts.judge(write)) {
    case write_conflicts::turn::now:
        break;
    case write_conflicts::turn::later:
        target.own.peer_waiting_overlap.push_back(write);
        return;
    case write_conflicts::turn::none:
        return;
    }
    target.own.in_flight.insert(write.interval, write.sector, write.sectors());
    enter_log(write);
}

void peer_writes::retry_overlaps(volume& target) {
    intrusive_list<peer_request, in_waiting> waiting;
    waiting.append(target.peer_waiting_overlap);
    while (peer_request* write = waiting.pop_front()) {
        peer& from = write->target->peer;
        if (write->what == peer_request::kind::write) {
            from.writes.admit(*write);
        } else if (write->what == peer_request::kind::read) {
            from.reads.begin(*write);
        } else {
            from.resync.retry(*write);
        }
    }
}

// It is in nobody's activity log: the bitmap alone can say after a crash that the disks may differ.
void peer_writes::submit_behind_mark(peer_request& write) {
    using own_mark = peer_request::own_mark;
    volume& target = write.target->own;
    if (write.mark == own_mark::none || write.mark == own_mark::stored || !target.has_disk()) {
        submit(write);
        return;
    }
    wait_for_metadata(write);
    if (std::exchange(write.mark, own_mark::storing) == own_mark::storing) {
        return;
    }
    target.disk->store_bitmap([&target, arrival = write.arrival](bool stored) {
        for (peer_request* each = target.peer_waiting_log.front(); each != nullptr && stored;
             each = target.peer_waiting_log.after(*each)) {
            each->mark = each->arrival == arrival ? own_mark::stored : each->mark;
        }
        retry_log(target);
    });
}

void peer_writes::wait_for_metadata(peer_request& write) {
    write.ticket = ~std::uint64_t{0};
    write.target->own.peer_waiting_log.push_back(write);
}

void peer_writes::enter_log(peer_request& write) {
    bool may_start = true;
    for (peer_volume* each : write.target->own.at) {
        may_start &= each->remote_log.admit(write);
    }
    if (!may_start) {
        wait_for_metadata(write);
        return;
    }
    switch (context_.plane->writes.protection_of(write)) {
    case write_protection::activity_log:
        take_extents(write);
        return;
    case write_protection::own_mark:
        submit_behind_mark(write);
        return;
    case write_protection::not_ready:
        wait_for_metadata(write);
        return;
    }
}

void peer_writes::take_extents(peer_request& write) {
    peer_volume& target = *write.target;
    // The log that a move of the metadata leaves behind would forget it.
    const bool log_moves =
        target.own.move != nullptr && target.own.move->now == metadata_move_job::phase::moving;
    if (log_moves) {
        wait_for_metadata(write);
        return;
    }
    if (!target.own.options.al_updates || target.own.log_suspended ||
        target.own.disk->log == nullptr) {
        submit(write);
        return;
    }
    const std::uint32_t first = activity_log::extent_of_sector(write.sector);
    const std::uint32_t last = activity_log::extent_of_sector(write.sector + write.sectors() - 1);
    const auto begun = target.own.disk->enter_log(first, last);
    write.by_intent = begun.by_intent;
    if (begun.grant != activity_log::grant::full) {
        target.own.disk->log_ahead_of(write.sector, write.sectors());
    }
    switch (begun.grant) {
    case activity_log::grant::active:
        write.extent_held = true;
        submit(write);
        return;
    case activity_log::grant::wait_transaction:
        write.extent_held = true;
        write.ticket = begun.ticket;
        target.own.peer_waiting_log.push_back(write);
        target.own.disk->pump_log();
        return;
    case activity_log::grant::full:
        target.own.peer_wants_slot = true;
        wait_for_metadata(write);
        return;
    }
}

void peer_writes::log_committed(volume& target) {
    if (target.failing_handler) {
        marker("log-commit-on-failed-disk", !target.peer_waiting_log.empty());
        return; // The awaited generation may not be stored. disk_given_up() refuses these writes.
    }
    const std::uint64_t committed = target.disk->log->committed();
    intrusive_list<peer_request, in_waiting> waiting;
    waiting.append(target.peer_waiting_log);
    while (peer_request* write = waiting.pop_front()) {
        peer_writes& sender = write->target->peer.writes;
        if (write->extent_held && write->ticket <= committed) {
            sender.submit(*write);
        } else if (write->size == 0) {
            sender.admit(*write);
        } else if (!write->extent_held) {
            sender.enter_log(*write);
        } else {
            target.peer_waiting_log.push_back(*write);
        }
    }
}

// An empty write, behind all that came before it: also by an earlier connection, of which the
// sender knows no epochs any more.
void peer_writes::begin_flush(peer_request& flush) {
    peer_volume& target = *flush.target;
    if (writes_until(target.own, flush.arrival - 1)) {
        wait_until(target.own, flush.arrival - 1, [this, &flush] { admit(flush); });
    } else {
        submit(flush);
    }
}

// A write that is stable when it ends spares the sender's flush its round trip. A disk without a
// cache gets FUA for that, which is free, and keeps the promise if a cache is switched on.
void peer_writes::submit(peer_request& write) {
    const volume& own = write.target->own;
    write.is_stable = (write.flags & data_flag::send_write_ack) != 0 &&
                      (!own.options.disk_flushes || !own.disk->properties.has_write_cache) &&
                      peer_.link.rules.checks_integrity && !peer_.net.allow_two_primaries &&
                      peer_.handshake.peer_knows(rule_knows_stable_ack);
    write.flags |= write.is_stable && own.options.disk_flushes ? data_flag::fua : 0;
    for (peer_volume* each : write.target->own.at) {
        each->pace.throttle().application_used(write.sectors());
    }
    peer_requests::submit(write, [](peer_request& ended, int error) {
        ended.target->peer.writes.done(ended, error);
    });
}

void peer_writes::done(peer_request& write, int error) {
    peer_volume& target = *write.target;
    if (error != 0 && write.disk_done != nullptr) {
        if (target.own.disk != nullptr) {
            target.own.disk->mark_for_all(write.sector, write.sectors());
        }
        spoil_comparisons(target.own, write, peer_request::kind::resync_request);
        disks_.io_error(target.own, disk_management::failed_operation::write, write.sector, error);
    }
    const bool wants_ack = (write.flags & data_flag::send_write_ack) != 0;
    if (error != 0 && write.size == 0) {
        if (peer_epoch* epoch = peer_epochs::epoch_of(write)) {
            epoch->failed = true;
        }
    } else if (error != 0) {
        context_.plane->writes.peer_write_failed(target);
        target.has_write_gap |= peer_.requests.current(write);
        peer_.requests.send_ack(write, command::neg_ack);
        if (peer_epoch* epoch = peer_epochs::epoch_of(write)) {
            ++epoch->refused;
        }
    } else if (wants_ack) {
        const bool syncing = is_running(target.state.connection);
        // What was marked since a write of an earlier connection is not settled by it: the Primary
        // may have written there again meanwhile.
        const bool in_sync = syncing && peer_.requests.current(write) &&
                             (write.flags & data_flag::may_set_in_sync) != 0;
        if (in_sync && target.own.disk != nullptr) {
            target.clear_marks(write.sector, write.sectors());
        }
        const command ack_in_sync =
            peer_.link.rules.has_resync_ids() ? command::write_ack_in_sync : command::rs_write_ack;
        peer_.requests.send_ack(write, in_sync           ? ack_in_sync
                                       : write.is_stable ? command::stable_ack
                                                         : command::write_ack);
        if (in_sync) {
            peer_.resync.check_finished(target);
        }
    }
    left_epoch(write);
}

void peer_writes::left_epoch(peer_request& write) {
    if ((write.flags & data_flag::send_receive_ack) == 0 && peer_.requests.current(write)) {
        --write.target->counters.unacked;
    }
    peer_epoch* const epoch = peer_epochs::epoch_of(write);
    peer_.requests.release(write);
    if (epoch != nullptr) {
        peer_.epochs.write_ended(*epoch);
    }
}

// --- until the disk has what has come ---

bool peer_writes::writes_until(const volume& target, std::uint64_t arrival) {
    const peer_request* const oldest =
        *std::ranges::find_if(target.peer_requests, &peer_request::is_write);
    return oldest != nullptr && oldest->arrival <= arrival;
}

void peer_writes::wait_until(volume& target, std::uint64_t arrival, std::function<void()> then) {
    auto& waiting = target.waiting_written;
    const auto place =
        std::ranges::upper_bound(waiting, arrival, {}, &volume::wait_for_writes::through);
    waiting.insert(place, {arrival, std::move(then)});
}

void peer_writes::when_written(volume& target, std::function<void()> then) {
    if (writes_until(target, target.context.arrivals)) {
        wait_until(target, target.context.arrivals, std::move(then));
    } else {
        then();
    }
}

void peer_writes::retry_log(volume& target) {
    if (target.peer_waiting_log.empty()) {
        return;
    }
    target.context.defer(target.while_present([](volume& found) {
        if (found.disk != nullptr && found.disk->log != nullptr) {
            log_committed(found);
        }
    }));
}

void peer_writes::end_waits(volume& target) {
    auto& waiting = target.waiting_written;
    while (!waiting.empty() && !writes_until(target, waiting.front().through)) {
        const auto then = std::move(waiting.front().then);
        waiting.erase(waiting.begin());
        then();
    }
}

// The peer's requests when the disk or the link is gone.

void peer_writes::disk_given_up(volume& target) {
    for (peer_request* each : target.peer_requests) {
        each->extent_held = false;
        each->failed |= each->what == peer_request::kind::write;
    }
    intrusive_list<peer_request, in_waiting> waiting;
    waiting.append(target.peer_waiting_log);
    while (peer_request* write = waiting.pop_front()) {
        write->target->peer.writes.done(*write, EIO);
    }
    // The sender must have marked them before it compares the next disk.
    for (peer* each : target.context.peers) {
        each->epochs.take_refused(waiting);
    }
    marker("held-writes-refused-at-detach", !waiting.empty());
    while (peer_request* write = waiting.pop_front()) {
        write->target->peer.writes.done(*write, EIO);
    }
    if (target.detach_forced) {
        give_up_disk(target);
    }
    target.retry_overlaps = true;
}

// What the device has is answered as failed now; release() leaves it to the device.
void peer_writes::give_up_disk(volume& target) {
    const auto with_device = [&target] {
        return std::ranges::find_if(
            target.peer_requests, [](const peer_request* each) { return each->disk.under_way(); });
    };
    while (peer_request* each = *with_device()) {
        each->disk.finished(each->disk, EIO);
    }
    for (peer* each : target.context.peers) {
        each->epochs.disk_given_up(*target.disk);
    }
}

// The peer may have told its application that this write is done, and its own disk may be gone.
bool peer_writes::was_promised(const peer_request& request) const {
    return request.what == peer_request::kind::write &&
           (request.is_counted ||
            (!peer_.net.allow_two_primaries && (peer_.net.protocol == options::protocol::a ||
                                                (request.flags & data_flag::send_write_ack) == 0)));
}

void peer_writes::drop_waiting(intrusive_list<peer_request, in_waiting>& waiting) {
    intrusive_list<peer_request, in_waiting> all;
    all.append(waiting);
    while (peer_request* each = all.pop_front()) {
        if (&each->target->peer != &peer_ || was_promised(*each)) {
            waiting.push_back(*each);
        } else {
            peer_.requests.release(*each);
        }
    }
}

void peer_writes::link_lost() {
    stream_position = 0;
    for (auto& [number, target] : context_.volumes) {
        drop_waiting(target->peer_waiting_overlap);
        drop_waiting(target->peer_waiting_log);
        drop_waiting(target->reads_waiting);
    }
    bool has_lost_writes = peer_.epochs.has_failed();
    peer_.each_volume([&has_lost_writes](peer_volume& each) {
        has_lost_writes |= std::exchange(each.has_write_gap, false);
        each.counters.unacked = 0;
        each.sequence = 0;
        each.peer_sequence = 0;
    });
    // Writes that are with the disk end by themselves; nobody waits for them.
    intrusive_list<peer_request, in_waiting> held_back;
    peer_.epochs.link_lost(held_back);
    drop_waiting(held_back);
    if (!held_back.empty()) {
        context_.rollback.writes_lose_order();
    }
    if (has_lost_writes) {
        context_.rollback.writes_were_lost();
    }
    // Whatever they waited for is not going to be acknowledged any more.
    while (peer_request* write = held_back.pop_front()) {
        admit(*write);
    }
}

} // namespace lockstep::replica
