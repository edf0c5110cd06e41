// The second half of a write's way: the answers of disk and peer, and what is reported when.
#include <cerrno>
#include <utility>

#include "kernel/replica/application/write_path.hpp"
#include "kernel/replica/machinery.hpp"

namespace lockstep::replica {

using wire::command;

namespace {

// Counted as pending (pe).
bool waits_for_ack(const app_request& write) {
    return write.at_peer.net == net_part::queued ||
           (write.at_peer.net == net_part::sent && write.at_peer.ack != wanted_ack::none);
}

} // namespace

void write_path::finish_local(app_request& request, int error) {
    volume& target = *request.target;
    --target.counters.local_pending;
    request.on_disk = false;
    if (request.local != local_part::pending) {
        // Given up meanwhile (forced detach); only now may its memory be used again.
        request.left_to_disk.reset();
        if (request.completed && !request.kept) {
            request.buffer.reset();
        }
        retire(request);
        return;
    }
    request.local = error == 0 ? local_part::done : local_part::failed;
    clear_if_settled(request);
    if (error != 0) {
        if (request.op != io_request::operation::flush && target.disk != nullptr) {
            target.disk->bits.set(request.sector, request.sectors());
        }
        using failed_operation = disk_management::failed_operation;
        const auto what = request.op == io_request::operation::read    ? failed_operation::read
                          : request.op == io_request::operation::flush ? failed_operation::flush
                                                                       : failed_operation::write;
        all_.disks.io_error(target, what, request.sector, error);
    }
    if (request.op == io_request::operation::read) {
        all_.reads.local_done(request);
        return;
    }
    // An overlapping write of the peer may have waited for our disk, not for the peer's answer.
    target.retry_overlaps |= !target.peer_waiting_overlap.empty();
    if (request.postponed) {
        all_.peer.conflicts.begin_behind(request);
        return;
    }
    const bool flushed = request.op == io_request::operation::flush && error == 0;
    if (flushed && request.at_peer.net == net_part::none && !target.counts_here()) {
        lean_flush_on_peer(request);
        return;
    }
    check_complete(request);
}

// Our disk has ceased to count while it flushed, and the peer was not asked.
void write_path::lean_flush_on_peer(app_request& flush) {
    const volume& target = *flush.target;
    const bool reaches_peer = all_.peer.link.up && sends_data(target.at_peer.state);
    if (!reaches_peer && !target.has_disk(state::disk::up_to_date)) {
        begin_again(flush); // what was acknowledged may be gone with both
        return;
    }
    if (reaches_peer && all_.epochs.wait_for_all(flush)) {
        flush.at_peer.net = net_part::sent;
        all_.epochs.hurry();
    }
    check_complete(flush);
}

// The peer calls the block in sync. It is when our disk has it as well: until then reads go by the
// bit, and if our disk has failed it the block is still to be synced.
void write_path::clear_if_settled(app_request& write) {
    if (write.local == local_part::done && write.target->disk != nullptr &&
        std::exchange(write.at_peer.settles_block, false)) {
        write.target->disk->bits.clear(write.sector, write.sectors());
        all_.peer.resync.finish_if_settled(write.target->at_peer);
    }
}

// The peer's disk may be back since, and a resync have begun: its bitmap does not have the block.
void write_path::tell_what_was_refused(const app_request& write) {
    const state::connection now = write.target->at_peer.state.connection;
    const bool is_source = now == state::connection::wf_bitmap_s ||
                           now == state::connection::sync_source ||
                           now == state::connection::paused_sync_s;
    if (!is_source || !all_.peer.handshake.peer_is_lockstep()) {
        return;
    }
    all_.defer([this, serial = all_.peer.link.serial, number = write.target->number,
                range = wire::block_range{write.sector, write.size, 0}] {
        if (all_.peer.link.up && all_.peer.link.serial == serial) {
            all_.peer.link.send(channel::data, number, command::out_of_sync, range);
        }
    });
}

void write_path::acknowledged(volume& target, command code, const wire::block_ack& ack) {
    app_request* write = find(ack.block_id);
    if (write == nullptr || write->target != &target || write->sector != ack.sector ||
        !write->is_write() || write->of == nullptr) {
        all_.states.drop_link(state::connection::protocol_error,
                              std::string(wire::name(code)) + " for a write that is not under way");
        return;
    }
    if (code == command::neg_ack && write->at_peer.net == net_part::acknowledged) {
        // Received (RECV_ACK), but it could not be written after all.
        write->at_peer.net = net_part::failed;
        mark_out_of_sync(*write);
        tell_what_was_refused(*write);
        check_complete(*write);
        return;
    }
    if (write->at_peer.net != net_part::sent && write->at_peer.net != net_part::queued) {
        return; // a second answer says nothing new
    }
    if (write->at_peer.ack != wanted_ack::none) {
        --target.at_peer.counters.net_pending;
    }
    switch (code) {
    case command::neg_ack:
        write->at_peer.net = net_part::failed;
        mark_out_of_sync(*write);
        tell_what_was_refused(*write);
        all_.fencing.write_refused(target);
        break;
    case command::rs_write_ack:
        write->at_peer.net = net_part::acknowledged;
        write->at_peer.settles_block = true;
        clear_if_settled(*write);
        break;
    case command::retry_write:
        // The other Primary's overlapping write goes first; ours is sent again behind it.
        all_.peer.conflicts.retry(*write);
        return;
    case command::superseded:
        if (!all_.peer.link.rules.has_ack_flags() || !all_.peer.handshake.peer_is_lockstep()) {
            // Versions that know no RETRY_WRITE say this also of a write that overlaps in part. The
            // in-kernel DRBD says it while its own write is with its disk, though we may have had
            // that one before ours.
            all_.peer.conflicts.retry(*write);
            return;
        }
        write->at_peer.net = net_part::acknowledged;
        write->of->conflicted = true;
        break;
    default:
        write->at_peer.net = net_part::acknowledged;
        break;
    }
    if (write->local == local_part::none && write->at_peer.net == net_part::acknowledged) {
        target.presented_before = 0; // the peer has stored what it made
    }
    check_complete(*write);
}

void write_path::covered_by_barrier(app_request& write) {
    write.at_peer.net_done = true;
    congestion::left(write);
    if (write.at_peer.net == net_part::queued || write.at_peer.net == net_part::sent) {
        if (write.at_peer.ack != wanted_ack::none) {
            --write.target->at_peer.counters.net_pending;
        }
        write.at_peer.net = net_part::acknowledged;
    }
    if (write.completed) {
        retire(write);
    } else {
        check_complete(write);
    }
}

void write_path::peer_lost(app_request& write) {
    // Or, with FUA, only in its cache.
    const bool only_received =
        !write.completed && (safe_by_barrier_only(write) || write.at_peer.awaits_barrier);
    write.at_peer.net_done = true;
    congestion::left(write);
    if ((write.at_peer.net == net_part::queued || write.at_peer.net == net_part::sent)) {
        if (write.at_peer.ack != wanted_ack::none || write.at_peer.net == net_part::queued) {
            --write.target->at_peer.counters.net_pending;
        }
        write.at_peer.net = net_part::failed;
    } else if (only_received) {
        write.at_peer.net = net_part::failed; // it may be lost with the peer
    }
    write.target->writes_lost |= may_be_lost(write);
    mark_out_of_sync(write);
    if (write.completed) {
        retire(write);
    } else {
        check_complete(write);
    }
}

void write_path::peer_will_not_answer(app_request& write) {
    if (write.at_peer.net != net_part::queued && write.at_peer.net != net_part::sent) {
        return;
    }
    if (waits_for_ack(write)) {
        --write.target->at_peer.counters.net_pending;
    }
    write.at_peer.net = net_part::failed;
    mark_out_of_sync(write);
    check_complete(write);
}

bool write_path::may_be_lost(const app_request& write) {
    return write.completed && !write.kept && !write.target->has_disk(state::disk::up_to_date);
}

void write_path::mark_if_peer_lacks(app_request& write) {
    // Under protocol A the link may have lost what was completed, and under protocol B the disk of
    // the peer what had arrived.
    const bool never_arrived = write.completed && (write.at_peer.net != net_part::acknowledged ||
                                                   write.at_peer.ack == wanted_ack::receive);
    if (!write.kept && (never_arrived || may_be_lost(write))) {
        mark_out_of_sync(write);
    }
}

bool write_path::peer_has(const app_request& write) {
    const volume& target = *write.target;
    return !target.at_peer.lacks_it() && write.at_peer.net == net_part::acknowledged &&
           target.has_disk(state::disk::up_to_date) &&
           target.at_peer.state.peer_disk > state::disk::outdated;
}

void write_path::send_again(app_request& write) {
    volume& target = *write.target;
    if (target.at_peer.lacks_it()) {
        peer_lost(write);
        return;
    }
    write.at_peer.net_done = true;
    congestion::left(write);
    if (waits_for_ack(write)) {
        --target.at_peer.counters.net_pending;
    }
    if (target.has_disk() &&
        (write.local == local_part::none || write.local == local_part::failed)) {
        // A disk was attached since, which lacks the write.
        if (!write.completed) {
            begin_again(write);
            return;
        }
        target.disk->bits.set(write.sector, write.sectors());
    }
    if (target.at_peer.state.peer_disk <= state::disk::outdated) {
        mark_out_of_sync(write);
    }
    const bool here = !write.completed || write.kept;
    if (here && peer_gets_writes(target)) {
        if (fits_link(write)) {
            send(write);
            return;
        }
        mark_out_of_sync(write); // the others were, before the handshake
        connect_again();
    }
    if (write.completed) {
        retire(write);
        return;
    }
    write.at_peer.net = net_part::failed;
    mark_out_of_sync(write);
    check_complete(write);
}

// --- completion ---

bool write_path::gate_closed(const app_request& request) const {
    const volume& target = *request.target;
    const bool peer_lacks = request.at_peer.lacks_it || request.at_peer.net == net_part::failed;
    const bool is_read = request.op == io_request::operation::read;
    const bool we_lack = !is_read && request.local != local_part::done;
    // What one of the two lacks is not reported while the question is open whether that one still
    // counts; what the peer lacks, not before our generation says so. (What neither has is an
    // error. It waits for no generation: with the disk the one that was due may be gone as well.)
    const bool only_here = peer_lacks && request.local == local_part::done;
    return (only_here && (target.generation_stores > 0 || target.new_generation_due)) ||
           ((peer_lacks || we_lack) && target.state.suspended_fencing);
}

// What was written, or flushed, is in no copy that will count. Our disk has failed, and the peer
// took it as sync target: a disk that is attached again may be the source, and would overwrite it
// there. Or the peer is lost, and our disk is the sync target, which the peer will overwrite. Or
// our disk alone has it, and was lost before it could say that it went on alone. Or the peer alone
// has it, and was lost before our disk was out, or got it before it had heard of the failure: sent
// again, it is acknowledged when a generation of the peer's says so.
bool write_path::kept_nowhere(const app_request& write) const {
    const volume& target = *write.target;
    const bool by_target = write.local == local_part::failed &&
                           write.at_peer.net != net_part::failed && write.at_peer.may_set_in_sync &&
                           target.at_peer.state.peer_disk < state::disk::up_to_date;
    const bool here_only = write.local == local_part::done && write.at_peer.lacks_it;
    // Of a disk that has failed since its superblock tells what it was.
    const bool was_target = target.disk != nullptr && target.state.disk == state::disk::failed &&
                            !target.disk->super.has(format::md_flag::was_up_to_date);
    const bool is_target = target.has_disk() && !target.has_disk(state::disk::up_to_date);
    const bool by_own_target = here_only && (is_target || was_target);
    const bool generation_lacks =
        write.disk_was_lost || target.unstored.current != 0 || target.new_generation_due;
    const bool by_lost_disk = here_only && generation_lacks && !target.has_disk();
    const bool there_only =
        write.local != local_part::done && write.at_peer.net == net_part::acknowledged;
    const bool not_noted = write.local == local_part::failed && !target.has_disk();
    const bool by_own_disk = there_only && (all_.fencing.unanswered() || not_noted);
    return by_own_target || by_lost_disk || (write.is_write() && (by_target || by_own_disk));
}

// Our disk has failed it, and is gone. The peer has flushed, but may not have known yet that its
// disk alone counts from now on.
bool write_path::flushed_by_peer_only(const app_request& request) const {
    const volume& target = *request.target;
    return request.op == io_request::operation::flush && request.local == local_part::failed &&
           request.at_peer.net != net_part::failed && !target.has_disk() && all_.peer.link.up &&
           sends_data(target.at_peer.state);
}

// As if it had only now been asked for: it waits for good data, or fails for want of them.
void write_path::begin_again(app_request& write) {
    if (write.of != nullptr) {
        all_.epochs.completed(write);
        write.of->requests.remove(write);
        write.of = nullptr;
    }
    write.at_peer.net = net_part::none;
    write.at_peer.net_done = true;
    congestion::left(write);
    write.at_peer.lacks_it = false;
    write.disk_was_lost = false;
    write.started = false;
    write.local = local_part::none;
    hold(write);
    write.target->retry_data = true;
}

// Our disk does not count, and the peer was not asked (or, being of an old version, can't be) to
// acknowledge what is on its disk: it has the write for certain when it has flushed. (In the
// in-kernel DRBD such a write is lost under the protocols A and B if the link breaks.)
bool write_path::safe_by_barrier_only(const app_request& write) {
    const bool safe_here = write.local == local_part::done && write.target->counts_here();
    return write.is_write() && !write.at_peer.net_done && write.at_peer.ack != wanted_ack::write &&
           write.at_peer.net != net_part::failed && !safe_here;
}

// What our own disk does not count for is only in the peer's cache, and goes if that node crashes.
// We have it until the peer has flushed.
bool write_path::is_kept(const app_request& write) const {
    return write.of != nullptr && write.is_write() && write.at_peer.net != net_part::failed &&
           !write.target->counts_here() && !all_.peer.net.allow_two_primaries;
}

void write_path::check_complete(app_request& request) {
    if (request.completed || request.local == local_part::pending ||
        (request.at_peer.awaits_barrier && !request.at_peer.net_done)) {
        return;
    }
    switch (request.at_peer.net) {
    case net_part::queued:
        return;
    case net_part::sent:
        if (request.at_peer.ack != wanted_ack::none || request.op == io_request::operation::flush) {
            return;
        }
        break;
    default:
        break;
    }
    if (safe_by_barrier_only(request)) {
        all_.epochs.hurry();
        return;
    }
    const bool nowhere = kept_nowhere(request);
    if ((nowhere && request.is_write()) || flushed_by_peer_only(request)) {
        begin_again(request);
        return;
    }
    // Demoted because its data does not count any more: an error says that it is not kept.
    const bool fails = all_.demoting && all_.fencing.superseded();
    if (!nowhere && gate_closed(request) && !fails) {
        // gate_moved() looks again. Disk and peer are done with it: a resync of these blocks, which
        // may be what opens the gate, does not wait for it.
        if (request.interval.linked()) {
            request.target->in_flight.erase(request.interval);
            request.target->retry_overlaps = true;
        }
        // Its epoch ends here as well, or the peer would seem to owe an answer.
        if (request.of != nullptr) {
            all_.epochs.completed(request);
        }
        return;
    }
    // What a flush was to cover has been acknowledged, and can't begin again.
    const bool good =
        !nowhere &&
        (request.local == local_part::done || request.at_peer.net == net_part::acknowledged ||
         (request.op == io_request::operation::flush && request.local == local_part::none &&
          request.at_peer.net != net_part::failed));
    // The old data of a disk that comes back would not be what the users have seen.
    request.target->peer_is_ahead |=
        good && request.is_write() && request.local != local_part::done;
    request.target->at_peer.lacks_completed |= good && request.is_write() &&
                                               request.at_peer.lacks_it &&
                                               request.at_peer.net != net_part::acknowledged;
    complete(request, good && !fails ? 0 : EIO);
    if (request.at_peer.net_done) {
        retire(request);
    }
}

void write_path::complete(app_request& request, int error) {
    LOCKSTEP_CHECK(!request.completed);
    request.completed = true;
    request.kept = error == 0 && is_kept(request);
    if (!request.kept && (!request.on_disk || request.left_to_disk)) {
        request.buffer.reset();
    }
    volume& target = *request.target;
    if (request.on_disk_only) {
        mark_out_of_sync(request);
    }
    if (request.interval.linked()) {
        target.in_flight.erase(request.interval);
    }
    io_request* parent = std::exchange(request.parent, nullptr);
    if (request.of != nullptr) {
        all_.epochs.completed(request);
        // Extents and parts come back when the peer has acknowledged the epoch.
        if (!target.waiting_slot.empty() || all_.application_pool.available() == 0) {
            all_.epochs.hurry();
        }
    }
    io_part_done(*parent, error);
    target.retry_overlaps = true;
}

void write_path::retire(app_request& request) {
    if (!request.completed || !request.at_peer.net_done || request.on_disk ||
        request.of != nullptr) {
        return;
    }
    volume& target = *request.target;
    if (request.extent_held) {
        request.extent_held = false;
        if (target.disk != nullptr && target.disk->log != nullptr) {
            const std::uint32_t extent = activity_log::extent_of_sector(request.sector);
            target.retry_slots |= target.disk->log->end(extent, extent);
        }
    }
    target.application_requests.remove(request);
    all_.application_pool.give_back(request);
    part_is_back_ |= part_wanted_;
}

void write_path::io_part_done(io_request& request, int error) {
    if (error != 0 && request.first_error == 0) {
        request.first_error = error;
    }
    LOCKSTEP_CHECK(request.parts_pending > 0);
    if (--request.parts_pending == 0) {
        if (volume* target = all_.find(request.volume)) {
            --target->counters.application;
        }
        all_.world.io_done(request, request.first_error);
    }
}

} // namespace lockstep::replica
