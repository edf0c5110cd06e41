#include "kernel/replica/pair/completion.hpp"

#include <cerrno>

#include "kernel/base/marker.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica::pair {

namespace {

bool is_lacked(const peer_half& half) {
    return half.lacks_it || half.net == net_part::failed;
}

// The peer has refused it, and no generation says that we have more. Its STATE may be long in
// coming, and its superblock may still call it the source of the last resync, or Primary.
bool needs_generation(const app_request& write) {
    const volume& target = *write.target;
    const state::connection now = at_peer(target).state.connection;
    return write.at[only_peer].net == net_part::failed && write.is_write() &&
           write.local == local_part::done && (now == connection::connected || is_verify(now)) &&
           target.has_disk(disk::up_to_date) && !target.state.suspended_fencing &&
           target.disk->generation().bitmap == 0 &&
           target.disk->bits.any_in(write.sector, write.sectors());
}

bool is_passed_on(const app_request& flush) {
    const volume& target = *flush.target;
    return target.state.disk == disk::inconsistent && !flush.at[only_peer].lacks_it &&
           at_peer(target).state.peer_disk == disk::up_to_date;
}

bool gate_closed(const app_request& request) {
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
    return ((only_here || failed_here) && notes(target).generation_stores > 0) ||
           (only_here && notes(target).new_generation_due) ||
           ((peer_lacks || we_lack) && target.state.suspended_fencing);
}

// What was written, or flushed, is in no copy that will count. Our disk has failed, and the peer
// took it as sync target: a disk that is attached again may be the source, and would overwrite it
// there; as would ours, if it has become a source meanwhile, and so stays UpToDate. Or the peer is
// lost, and our disk is the sync target, which the peer will overwrite. Or our disk alone has it,
// and is lost: a write begins again, a flush counts if that disk had said that it went on alone. Or
// the peer alone has it, and was lost before our disk was out, or got it before it had heard of the
// failure: sent again, it is acknowledged when a generation of the peer's says so.
bool kept_nowhere(const app_request& write) {
    const machinery& all = *write.target->owner;
    const volume& target = *write.target;
    const bool by_target =
        write.local == local_part::failed && write.at[only_peer].net != net_part::failed &&
        write.at[only_peer].may_set_in_sync && at_peer(target).state.peer_disk < disk::up_to_date;
    const bool on_source =
        write.local == local_part::failed && write.at[only_peer].net != net_part::none &&
        write.at[only_peer].net != net_part::failed && target.has_disk(disk::up_to_date) &&
        (write.is_write() || at_peer(target).state.peer_disk < disk::up_to_date);
    const bool here_only = write.local == local_part::done && write.at[only_peer].lacks_it;
    // Of a disk that has failed since its superblock tells what it was.
    const bool was_target = target.disk != nullptr && target.state.disk == disk::failed &&
                            !target.disk->super.has(format::md_flag::was_up_to_date);
    const bool is_target = target.has_disk() && !target.has_disk(disk::up_to_date);
    const bool by_own_target = here_only && (is_target || was_target);
    const bool generation_lacks = write.disk_was_lost || notes(target).unstored.current != 0 ||
                                  notes(target).new_generation_due;
    const bool by_lost_disk =
        here_only && (write.is_write() || generation_lacks) && !target.has_disk();
    const bool there_only =
        write.local != local_part::done && write.at[only_peer].net == net_part::acknowledged;
    const bool not_noted = write.local == local_part::failed && !target.has_disk();
    const bool by_own_disk = there_only && (pair_of(all).fencing.unanswered() || not_noted);
    // It was sent while we had no disk, and the one that was attached since counts without it.
    const bool before_attach =
        there_only && write.local == local_part::none && target.has_disk(disk::up_to_date);
    return on_source || by_own_target || by_lost_disk ||
           (write.is_write() && (by_target || by_own_disk || before_attach));
}

// Our disk has failed it, and is gone. The peer has flushed, but may not have known yet that its
// disk alone counts from now on.
bool flushed_by_peer_only(const app_request& request) {
    const machinery& all = *request.target->owner;
    const volume& target = *request.target;
    return request.op == io_request::operation::flush && request.local == local_part::failed &&
           request.at[only_peer].net != net_part::failed && !target.has_disk() &&
           peer_of(all).link.up && sends_data(at_peer(target).state);
}

// Our disk has ceased to count while it flushed, and the peer was not asked.
void lean_flush_on_peer(app_request& flush) {
    machinery& all = *flush.target->owner;
    const volume& target = *flush.target;
    const bool reaches_peer = peer_of(all).link.up && sends_data(at_peer(target).state);
    if (!reaches_peer && !target.has_disk(disk::up_to_date)) {
        all.writes.begin_again(flush); // what was acknowledged may be gone with both
        return;
    }
    if (reaches_peer && peer_of(all).transfers.wait_for_all(flush)) {
        flush.at[only_peer].net = net_part::sent;
        all.hurry_peers();
    }
    check_complete(flush);
}

} // namespace

void local_part_ended(app_request& request) {
    if (request.postponed) {
        peer_of(*request.target->owner).conflicts.begin_behind(request);
        return;
    }
    // Under pass_on a disk stays attached after a failed flush, but no longer counts.
    const bool flushed = request.op == io_request::operation::flush &&
                         (request.local == local_part::done || is_passed_on(request));
    if (flushed && request.at[only_peer].net == net_part::none && !request.target->counts_here()) {
        lean_flush_on_peer(request);
        return;
    }
    check_complete(request);
}

void check_complete(app_request& request) {
    machinery& all = *request.target->owner;
    // Under the protocols A and B it may be complete already.
    if (needs_generation(request) && !pair_of(all).fails_all()) {
        pair_of(all).generations.make_new(*request.target);
    }
    if (request.completed || request.local == local_part::pending ||
        request.at.any([&](const auto& half) { return half.is_awaited(request.op); })) {
        return;
    }
    if (peer_of(all).sent.safe_by_barrier_only(request)) {
        all.hurry_peers();
        return;
    }
    const bool nowhere = kept_nowhere(request);
    // The disk of a source stays in use whatever it says: its second error is the application's.
    const bool is_hopeless = request.failures > 1 && request.local == local_part::failed &&
                             request.target->has_disk(disk::up_to_date);
    marker("source-fails-write-twice", nowhere && is_hopeless);
    if ((nowhere && request.is_write() && !is_hopeless) || flushed_by_peer_only(request)) {
        all.writes.begin_again(request);
        return;
    }
    // Demoted because its data does not count any more: an error says that it is not kept.
    const bool fails = all.demoting() && pair_of(all).fencing.superseded();
    if (!nowhere && gate_closed(request) && !fails) {
        all.writes.park(request); // gate_moved() looks again
        return;
    }
    // What a flush was to cover has been acknowledged, and can't begin again.
    const bool good = !nowhere && (request.local == local_part::done ||
                                   request.at[only_peer].net == net_part::acknowledged ||
                                   (request.op == io_request::operation::flush &&
                                    (request.local == local_part::none || is_passed_on(request)) &&
                                    request.at[only_peer].net != net_part::failed));
    // The old data of a disk that comes back would not be what the users have seen.
    notes(*request.target).peer_is_ahead |=
        good && request.is_write() && request.local != local_part::done;
    notes(at_peer(*request.target)).lacks_completed |=
        good && request.is_write() && request.at[only_peer].lacks_it &&
        request.at[only_peer].net != net_part::acknowledged;
    all.writes.finish(request, good && !fails ? 0 : EIO);
}

} // namespace lockstep::replica::pair
