// The second half of a write's way: the answers of disk and peer, and what is reported when.
#include <algorithm>
#include <cerrno>
#include <utility>

#include "kernel/replica/application/write_path.hpp"
#include "kernel/replica/machinery.hpp"
#include "kernel/replica/mesh/stream.hpp"

namespace lockstep::replica {

namespace {

bool is_lacked(const peer_half& half) {
    return half.lacks_it || half.net == net_part::failed;
}

// The peer has refused it, and no generation says that we have more. Its STATE may be long in
// coming, and its superblock may still call it the source of the last resync, or Primary.
bool needs_generation(const app_request& write) {
    const volume& target = *write.target;
    const state::connection now = target.at_peer.state.connection;
    return write.at[only_peer].net == net_part::failed && write.is_write() &&
           write.local == local_part::done &&
           (now == state::connection::connected || is_verify(now)) &&
           target.has_disk(state::disk::up_to_date) && !target.state.suspended_fencing &&
           target.disk->generation().bitmap == 0 &&
           target.disk->bits.any_in(write.sector, write.sectors());
}

bool is_passed_on(const app_request& flush) {
    const volume& target = *flush.target;
    return target.state.disk == state::disk::inconsistent && !flush.at[only_peer].lacks_it &&
           target.at_peer.state.peer_disk == state::disk::up_to_date;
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
    for (peer* each : all_.peers) {
        each->sent.clear_if_settled(request);
    }
    if (error != 0) {
        if (request.op != io_request::operation::flush && target.disk != nullptr) {
            target.disk->mark_for_all(request.sector, request.sectors());
        }
        using failed_operation = disk_management::failed_operation;
        const auto what = request.op == io_request::operation::read    ? failed_operation::read
                          : request.op == io_request::operation::flush ? failed_operation::flush
                                                                       : failed_operation::write;
        all_.disks.io_error(target, what, request.sector, error);
        request.failures += target.has_disk(state::disk::up_to_date) ? 1 : 0;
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
    // Under pass_on a disk stays attached after a failed flush, but no longer counts.
    const bool flushed =
        request.op == io_request::operation::flush && (error == 0 || is_passed_on(request));
    if (flushed && !all_.mesh && request.at[only_peer].net == net_part::none &&
        !target.counts_here()) {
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
    if (reaches_peer && all_.peer.transfers.wait_for_all(flush)) {
        flush.at[only_peer].net = net_part::sent;
        all_.hurry_peers();
    }
    check_complete(flush);
}

bool write_path::may_be_lost(const app_request& write) {
    return write.completed && !write.kept && !write.target->has_disk(state::disk::up_to_date);
}

// --- completion ---

bool write_path::gate_closed(const app_request& request) const {
    const volume& target = *request.target;
    const bool peer_lacks = request.at.any(is_lacked);
    const bool is_read = request.op == io_request::operation::read;
    const bool we_lack = !is_read && request.local != local_part::done;
    // What one of the two lacks is not reported while the question is open whether that one still
    // counts; what the peer lacks, not before our generation says so. (What neither has is an
    // error. It waits for no generation: with the disk the one that was due may be gone as well.)
    const bool only_here = peer_lacks && request.local == local_part::done;
    // What our disk has failed, not before that says that it is Inconsistent: after a crash it
    // would be the source.
    const bool failed_here = !is_read && request.local == local_part::failed && target.has_disk();
    return ((only_here || failed_here) && target.generation_stores > 0) ||
           (only_here && target.new_generation_due) ||
           ((peer_lacks || we_lack) && target.state.suspended_fencing);
}

// What was written, or flushed, is in no copy that will count. Our disk has failed, and the peer
// took it as sync target: a disk that is attached again may be the source, and would overwrite it
// there; as would ours, if it has become a source meanwhile, and so stays UpToDate. Or the peer is
// lost, and our disk is the sync target, which the peer will overwrite. Or our disk alone has it,
// and is lost: a write begins again, a flush counts if that disk had said that it went on alone. Or
// the peer alone has it, and was lost before our disk was out, or got it before it had heard of the
// failure: sent again, it is acknowledged when a generation of the peer's says so.
bool write_path::kept_nowhere(const app_request& write) const {
    const volume& target = *write.target;
    const bool by_target = write.local == local_part::failed &&
                           write.at[only_peer].net != net_part::failed &&
                           write.at[only_peer].may_set_in_sync &&
                           target.at_peer.state.peer_disk < state::disk::up_to_date;
    const bool on_source =
        write.local == local_part::failed && write.at[only_peer].net != net_part::none &&
        write.at[only_peer].net != net_part::failed && target.has_disk(state::disk::up_to_date) &&
        (write.is_write() || target.at_peer.state.peer_disk < state::disk::up_to_date);
    const bool here_only = write.local == local_part::done && write.at[only_peer].lacks_it;
    // Of a disk that has failed since its superblock tells what it was.
    const bool was_target = target.disk != nullptr && target.state.disk == state::disk::failed &&
                            !target.disk->super.has(format::md_flag::was_up_to_date);
    const bool is_target = target.has_disk() && !target.has_disk(state::disk::up_to_date);
    const bool by_own_target = here_only && (is_target || was_target);
    const bool generation_lacks =
        write.disk_was_lost || target.unstored.current != 0 || target.new_generation_due;
    const bool by_lost_disk =
        here_only && (write.is_write() || generation_lacks) && !target.has_disk();
    const bool there_only =
        write.local != local_part::done && write.at[only_peer].net == net_part::acknowledged;
    const bool not_noted = write.local == local_part::failed && !target.has_disk();
    const bool by_own_disk = there_only && (all_.fencing.unanswered() || not_noted);
    // It was sent while we had no disk, and the one that was attached since counts without it.
    const bool before_attach =
        there_only && write.local == local_part::none && target.has_disk(state::disk::up_to_date);
    return on_source || by_own_target || by_lost_disk ||
           (write.is_write() && (by_target || by_own_disk || before_attach));
}

// Our disk has failed it, and is gone. The peer has flushed, but may not have known yet that its
// disk alone counts from now on.
bool write_path::flushed_by_peer_only(const app_request& request) const {
    const volume& target = *request.target;
    return request.op == io_request::operation::flush && request.local == local_part::failed &&
           request.at[only_peer].net != net_part::failed && !target.has_disk() &&
           all_.peer.link.up && sends_data(target.at_peer.state);
}

// As if it had only now been asked for: it waits for good data, or fails for want of them.
void write_path::begin_again(app_request& write) {
    for (peer* each : all_.peers) {
        peer_half& half = write.at[each->id];
        if (half.of != nullptr) {
            each->transfers.completed(write);
            std::exchange(half.of, nullptr)->requests.remove(write);
        }
        each->congestion.left(write);
        half.net = net_part::none;
        half.net_done = true;
        half.lacks_it = false;
    }
    write.disk_was_lost = false;
    write.is_void = false;
    write.started = false;
    write.local = local_part::none;
    hold(write);
    write.target->retry_data = true;
}

// What our own disk does not count for is only in the peer's cache, and goes if that node crashes.
// We have it until the peer has flushed.
bool write_path::is_kept(const app_request& write) const {
    return !all_.mesh && write.at[only_peer].of != nullptr && write.is_write() &&
           write.at[only_peer].net != net_part::failed && !write.target->counts_here() &&
           !all_.peer.net.allow_two_primaries;
}

// Disk and peers are done with it: a resync of these blocks, which may be what lets it end, does
// not wait for it. Its epochs end here as well, or the peers would seem to owe an answer.
void write_path::park(app_request& request) {
    request.target->retry_slots |= !request.target->waiting_slot.empty();
    if (request.interval.linked()) {
        request.target->in_flight.erase(request.interval);
        request.target->retry_overlaps = true;
    }
    for (peer* each : all_.peers) {
        each->transfers.completed(request);
    }
}

void write_path::check_complete(app_request& request) {
    if (all_.mesh) {
        mesh::check_complete(request);
        return;
    }
    // Under the protocols A and B it may be complete already.
    if (needs_generation(request) && !all_.fails_all()) {
        all_.generations.make_new(*request.target);
    }
    if (request.completed || request.local == local_part::pending ||
        request.at.any([&](const auto& half) { return half.is_awaited(request.op); })) {
        return;
    }
    if (all_.peer.sent.safe_by_barrier_only(request)) {
        all_.hurry_peers();
        return;
    }
    const bool nowhere = kept_nowhere(request);
    // The disk of a source stays in use whatever it says: its second error is the application's.
    const bool is_hopeless = request.failures > 1 && request.local == local_part::failed &&
                             request.target->has_disk(state::disk::up_to_date);
    if ((nowhere && request.is_write() && !is_hopeless) || flushed_by_peer_only(request)) {
        begin_again(request);
        return;
    }
    // Demoted because its data does not count any more: an error says that it is not kept.
    const bool fails = all_.demoting() && all_.fencing.superseded();
    if (!nowhere && gate_closed(request) && !fails) {
        park(request); // gate_moved() looks again
        return;
    }
    // What a flush was to cover has been acknowledged, and can't begin again.
    const bool good = !nowhere && (request.local == local_part::done ||
                                   request.at[only_peer].net == net_part::acknowledged ||
                                   (request.op == io_request::operation::flush &&
                                    (request.local == local_part::none || is_passed_on(request)) &&
                                    request.at[only_peer].net != net_part::failed));
    // The old data of a disk that comes back would not be what the users have seen.
    request.target->peer_is_ahead |=
        good && request.is_write() && request.local != local_part::done;
    request.target->at_peer.lacks_completed |= good && request.is_write() &&
                                               request.at[only_peer].lacks_it &&
                                               request.at[only_peer].net != net_part::acknowledged;
    complete(request, good && !fails ? 0 : EIO);
    retire(request);
}

void write_path::complete(app_request& request, int error) {
    LOCKSTEP_CHECK(!request.completed);
    request.completed = true;
    request.kept = error == 0 && is_kept(request);
    request.target->writes_kept += request.kept ? 1 : 0;
    if (!request.kept && (!request.on_disk || request.left_to_disk)) {
        request.buffer.reset();
    }
    volume& target = *request.target;
    if (request.on_disk_only) {
        all_.peer.sent.mark_out_of_sync(request);
    }
    if (request.interval.linked()) {
        target.in_flight.erase(request.interval);
    }
    io_request* parent = std::exchange(request.parent, nullptr);
    for (peer* each : all_.peers) {
        if (request.at[each->id].of == nullptr) {
            continue;
        }
        each->transfers.completed(request);
        // Extents and parts come back when the peer has acknowledged the epoch.
        if (!target.waiting_slot.empty() || all_.application_pool.available() == 0) {
            each->transfers.hurry();
        }
    }
    io_part_done(*parent, error);
    target.retry_overlaps = true;
}

void write_path::retire(app_request& request) {
    if (!request.completed || request.on_disk || request.is_in_stream() ||
        request.at.any(
            [](const peer_half& half) { return !half.net_done || half.of != nullptr; })) {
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
    target.writes_kept -= request.kept ? 1 : 0;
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
