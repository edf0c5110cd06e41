#include "kernel/replica/core/peer/sent_writes.hpp"

#include <array>
#include <utility>

#include "kernel/replica/core/application/write_path.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

using wire::command;
namespace data_flag = wire::data_flag;

namespace {

// Flags of DATA, TRIM and ZEROES.
std::uint32_t data_flags(const app_request& write, const peer& to) {
    const wire::protocol& rules = to.link.rules;
    std::uint32_t flags = 0;
    if (rules.has_flush_flags()) {
        flags |= write.fua ? data_flag::fua | data_flag::sync : 0;
        if (write.op == io_request::operation::discard) {
            flags |= data_flag::discard;
        }
        if (write.op == io_request::operation::write_zeroes) {
            flags |= data_flag::zeroes | (write.may_unmap ? data_flag::discard : 0);
        }
    }
    if (write.at[to.id].may_set_in_sync && write.at[to.id].ack == wanted_ack::write) {
        flags |= data_flag::may_set_in_sync;
    }
    if (rules.has_ack_flags()) {
        const wanted_ack ack = write.at[to.id].ack;
        flags |= ack == wanted_ack::receive ? data_flag::send_receive_ack : 0;
        flags |= ack == wanted_ack::write ? data_flag::send_write_ack : 0;
    }
    return flags;
}

// If that one were sent again the peer would lack this one for a moment, which may be our last.
bool writes_over_kept(const app_request& write) {
    return write.target->writes_kept > 0 &&
           write.target->application_requests.any(
               [&write](const app_request& each) { return each.kept && overlap(each, write); });
}

} // namespace

sent_writes::sent_writes(peer& to, write_path& writes)
    : peer_(to), context_(to.context), write_path_(writes) {}

bool sent_writes::needs_peer_flush(const volume& target) const {
    return peer_.net.protocol == options::protocol::c || !target.counts_here();
}

bool sent_writes::peer_gets_writes(volume& target) const {
    return peer_.link.up && sends_data(peer_.of(target).state);
}

// With data-integrity-alg DRBD 9 waits for a digest behind ZEROES, which has none.
bool sent_writes::peer_takes_zeroes() const {
    return peer_.link.rules.has_write_zeroes() &&
           (!peer_.link.rules.peer_is_drbd_9 || peer_.net.data_integrity_alg.empty());
}

// Not if it was cut for another peer, which took more at a time.
bool sent_writes::fits_link(const app_request& write) const {
    const auto& rules = peer_.link.rules;
    const bool as_data = write.op == io_request::operation::write ||
                         (write.op == io_request::operation::write_zeroes && !peer_takes_zeroes());
    return !as_data || write.size <= rules.data_bytes();
}

// What is marked and was not sent is seen by the next handshake.
void sent_writes::connect_again(const char* why) {
    context_.defer(peer_.while_connected([this, why] { peer_.reconnect(why); }));
}

// The bitmap may have passed its blocks already.
void sent_writes::tell_out_of_sync(const app_request& write) {
    if (peer_.link.up && peer_.link.rules.version >= 96 &&
        sends_out_of_sync(peer_.of(*write.target).state)) {
        peer_.link.send(channel::data, write.target->number, command::out_of_sync,
                        wire::block_range{write.sector, write.size, 0});
    }
}

wanted_ack sent_writes::wanted_ack_of(bool when_written) const {
    if (when_written || peer_.net.protocol == options::protocol::c) {
        return wanted_ack::write;
    }
    return peer_.net.protocol == options::protocol::b ? wanted_ack::receive : wanted_ack::none;
}

void sent_writes::enter_epoch(app_request& write) {
    peer_.transfers.add(write);
    peer_.transfers.send_barriers(write.at[peer_.id].of);
}

void sent_writes::send(app_request& write, bool own_disk_counts) {
    peer_half& half = write.at[peer_.id];
    peer_volume& there = peer_.of(*write.target);
    volume& target = *write.target;
    if (!peer_.link.up) {
        return; // the barrier could not be queued, and the connection was dropped
    }
    peer_.congestion.entered(write);
    half.net = net_part::queued;
    half.is_stable = false;
    half.sent_at = context_.now();
    const bool resyncing = is_running(there.state.connection);
    half.may_set_in_sync = resyncing;
    // An acknowledged write spares the resync its blocks. Under protocol A that is not worth the
    // wait: the write leaves both bitmaps as they are, and the resync copies what is marked.
    const bool clears_marks = resyncing && !(own_disk_counts && peer_.link.may_have_backlog());
    // Without a good disk here it is the peer's that counts, whatever the protocol.
    half.ack =
        wanted_ack_of(clears_marks || (!own_disk_counts && peer_.link.rules.has_ack_flags()));
    ++there.counters.net_pending;
    there.counters.sent_sectors += write.sectors();
    half.awaits_barrier =
        write.fua && ((!peer_.link.rules.has_flush_flags() && needs_peer_flush(target)) ||
                      (!write.completed && writes_over_kept(write)));
    there.remote_log.sending(write);
    there.crash_marks.write_sent();
    send_packet(write);
    if (half.awaits_barrier) {
        peer_.transfers.hurry();
    }
}

void sent_writes::send_packet(app_request& write) {
    peer_volume& there = peer_.of(*write.target);
    wire::data_header head{write.sector, write.block_id, ++there.sequence,
                           data_flags(write, peer_)};
    if (write.op == io_request::operation::write) {
        peer_.link.send_data(there, command::data, head, {write.memory, write.size}, write.buffer,
                             &write);
        return;
    }
    if (write.op == io_request::operation::discard || peer_takes_zeroes()) {
        peer_.link.send(
            channel::data, there.number,
            write.op == io_request::operation::discard ? command::trim : command::zeroes,
            wire::discard{head.sector, head.block_id, head.sequence, head.flags, write.size});
    } else {
        alignas(4096) static const std::array<std::byte, max_io_bytes> zeroes{};
        head.flags &= ~(data_flag::zeroes | data_flag::discard);
        peer_.link.send_data(there, command::data, head, {zeroes.data(), write.size}, {});
    }
    handed_over(write);
}

void sent_writes::handed_over(app_request& write) {
    peer_half& half = write.at[peer_.id];
    if (half.net != net_part::queued) {
        return;
    }
    half.net = net_part::sent;
    if (half.ack == wanted_ack::none) {
        --peer_.of(*write.target).counters.net_pending;
        write_path_.check_complete(write);
    }
}

bool sends_data(const state::peer_part& now) {
    return now.peer_disk == disk::up_to_date ||
           (now.peer_disk >= disk::inconsistent && now.connection >= connection::wf_bitmap_t &&
            now.connection < connection::ahead);
}

bool sends_out_of_sync(const state::peer_part& now) {
    return now.connection == connection::ahead || now.connection == connection::wf_bitmap_s;
}

// What becomes of a write that was sent: the peer answers, is lost, or comes back.

namespace {

// Counted as pending (pe).
bool waits_for_ack(const peer_half& half) {
    return half.net == net_part::queued ||
           (half.net == net_part::sent && half.ack != wanted_ack::none);
}

} // namespace

void sent_writes::mark_out_of_sync(app_request& write) {
    peer_half& half = write.at[peer_.id];
    volume& target = *write.target;
    half.lacks_it = true;
    half.settles_block = false;
    write.disk_was_lost = !target.has_disk();
    if (target.disk != nullptr && target.state.disk > disk::failed) {
        peer_.of(target).lag.write_missed(write.begun);
        peer_.of(target).remote_log.mark(write);
    }
    context_.plane->writes.peer_missed_write(peer_.of(target));
}

void sent_writes::flush_reached_peer(app_request& flush, bool reached) {
    peer_half& half = flush.at[peer_.id];
    half.net = reached ? net_part::acknowledged : net_part::failed;
    if (!reached) {
        half.lacks_it = true;
        flush.disk_was_lost = !flush.target->has_disk();
    }
    write_path_.check_complete(flush);
}

// The peer calls the block in sync. It is when our disk has it as well: until then reads go by the
// bit, and if our disk has failed it the block is still to be synced.
void sent_writes::clear_if_settled(app_request& write) {
    const bool has_ended = write.local == local_part::done || write.local == local_part::failed;
    if (!has_ended || write.target->disk == nullptr ||
        !std::exchange(write.at[peer_.id].settles_block, false)) {
        return;
    }
    if (write.local == local_part::failed) {
        peer_.of(*write.target).bits().set(write.sector, write.sectors());
    } else if (!write.disk_is_gone) {
        peer_.of(*write.target).clear_marks(write.sector, write.sectors());
    }
    context_.plane->syncs.write_settled(peer_.of(*write.target));
}

bool sent_writes::is_settling(const volume& target) const {
    return target.application_requests.any(
        [this](const app_request& write) { return write.at[peer_.id].settles_block; });
}

void sent_writes::acknowledged(volume& target, command code, const wire::block_ack& ack) {
    app_request* write = write_path_.find(ack.block_id);
    if (write == nullptr || write->target != &target || write->sector != ack.sector ||
        !write->is_write() || write->at[peer_.id].of == nullptr) {
        peer_.protocol_error(std::string(wire::name(code)) + " for a write that is not under way");
        return;
    }
    peer_half& half = write->at[peer_.id];
    if (code == command::neg_ack && half.net == net_part::acknowledged) {
        // Received (RECV_ACK), but it could not be written after all.
        half.net = net_part::failed;
        mark_out_of_sync(*write);
        context_.plane->writes.peer_answered(*write, peer_.of(target), write_answer::failed_later);
        write_path_.check_complete(*write);
        return;
    }
    if (!half.under_way()) {
        return; // a second answer says nothing new
    }
    if (half.ack != wanted_ack::none) {
        --peer_.of(target).counters.net_pending;
    }
    half.is_stable = peer_.of(target).answers_stable = code == command::stable_ack;
    switch (code) {
    case command::neg_ack:
        write->was_refused = true;
        half.net = net_part::failed;
        mark_out_of_sync(*write);
        context_.plane->writes.peer_answered(*write, peer_.of(target), write_answer::refused);
        break;
    case command::rs_write_ack:
        half.net = net_part::acknowledged;
        half.settles_block = true;
        clear_if_settled(*write);
        break;
    case command::retry_write:
        // The other Primary's overlapping write goes first; ours is sent again behind it.
        peer_.conflicts.retry(*write);
        return;
    case command::superseded:
        if (!peer_.link.rules.has_ack_flags() || !peer_.handshake.peer_is_lockstep()) {
            // Versions that know no RETRY_WRITE say this also of a write that overlaps in part. The
            // in-kernel DRBD says it while its own write is with its disk, though we may have had
            // that one before ours.
            peer_.conflicts.retry(*write);
            return;
        }
        half.net = net_part::acknowledged;
        write->at[peer_.id].of->conflicted = true;
        break;
    default:
        half.net = net_part::acknowledged;
        break;
    }
    if (half.net == net_part::acknowledged) {
        context_.plane->writes.peer_answered(*write, peer_.of(target), write_answer::acknowledged);
    }
    write_path_.check_complete(*write);
}

void sent_writes::covered_by_barrier(app_request& write) {
    peer_half& half = write.at[peer_.id];
    half.net_done = true;
    peer_.congestion.left(write);
    if (half.under_way()) {
        if (half.ack != wanted_ack::none) {
            --peer_.of(*write.target).counters.net_pending;
        }
        half.net = net_part::acknowledged;
    }
    write_path_.advance(write);
}

// Our disk does not count, and the peer was not asked (or, being of an old version, can't be) to
// acknowledge what is on its disk: it has the write for certain when it has flushed. (In the
// in-kernel DRBD such a write is lost under the protocols A and B if the link breaks.)
bool sent_writes::safe_by_barrier_only(const app_request& write) const {
    const peer_half& half = write.at[peer_.id];
    const bool safe_here = write.local == local_part::done && write.target->counts_here();
    return write.is_write() && !half.net_done && half.ack != wanted_ack::write &&
           half.net != net_part::failed && !safe_here;
}

void sent_writes::peer_lost(app_request& write) {
    peer_half& half = write.at[peer_.id];
    // Or, with FUA, only in its cache.
    const bool only_received =
        !write.completed && (safe_by_barrier_only(write) || half.awaits_barrier);
    half.net_done = true;
    peer_.congestion.left(write);
    if (half.under_way()) {
        if (half.ack != wanted_ack::none || half.net == net_part::queued) {
            --peer_.of(*write.target).counters.net_pending;
        }
        half.net = net_part::failed;
    } else if (only_received) {
        half.net = net_part::failed; // it may be lost with the peer
    }
    if (write_path::may_be_lost(write)) {
        write.target->has_lost_writes = true;
    }
    mark_out_of_sync(write);
    write_path_.advance(write);
}

void sent_writes::peer_will_not_answer(app_request& write) {
    peer_half& half = write.at[peer_.id];
    if (!half.under_way()) {
        return;
    }
    if (waits_for_ack(half)) {
        --peer_.of(*write.target).counters.net_pending;
    }
    half.net = net_part::failed;
    mark_out_of_sync(write);
    write_path_.check_complete(write);
}

void sent_writes::mark_if_peer_lacks(app_request& write) {
    peer_half& half = write.at[peer_.id];
    // Under protocol A the link may have lost what was completed, and under protocol B the disk of
    // the peer what had arrived.
    const bool never_arrived =
        write.completed && (half.net != net_part::acknowledged || half.ack == wanted_ack::receive);
    // An in-kernel peer may have lost its cache: only with fencing does its disk show a restart.
    // Or it loses it later; among nodes with numbers a mark costs no second connection.
    const bool may_be_forgotten = write.completed && !peer_.handshake.peer_is_lockstep() &&
                                  (write.target->options.fencing == options::fencing::dont_care ||
                                   (peer_.is_numbered() && !peer_.net.allow_two_primaries));
    if (!write.kept && (never_arrived || may_be_forgotten || write_path::may_be_lost(write))) {
        mark_out_of_sync(write);
    }
}

bool sent_writes::peer_has(const app_request& write) const {
    const peer_volume& there = peer_.of(*write.target);
    const volume& target = *write.target;
    return !there.lacks_it() && write.at[peer_.id].net == net_part::acknowledged &&
           target.has_disk(disk::up_to_date) && there.state.peer_disk > disk::outdated;
}

bool sent_writes::prepare_resend(app_request& write) {
    peer_half& half = write.at[peer_.id];
    peer_volume& there = peer_.of(*write.target);
    volume& target = *write.target;
    if (there.lacks_it()) {
        peer_lost(write);
        return false;
    }
    half.net_done = true;
    peer_.congestion.left(write);
    if (waits_for_ack(half)) {
        --there.counters.net_pending;
    }
    // A disk that was attached since lacks the write. One that is still Negotiating may turn out to
    // be the source of a resync, which would overwrite it at the peer.
    const bool not_written = write.local == local_part::none || write.local == local_part::failed;
    if (not_written && !write.completed && target.has_disk(disk::negotiating)) {
        write_path_.begin_again(write);
        return false;
    }
    // What both have failed the peer had marked, and a resync may have settled that by now.
    if (not_written && target.has_disk() && half.net != net_part::failed) {
        target.disk->bits.set(write.sector, write.sectors());
    }
    if (there.state.peer_disk <= disk::outdated) {
        mark_out_of_sync(write);
    }
    const bool here = !write.completed || write.kept;
    if (here && peer_gets_writes(target)) {
        if (fits_link(write)) {
            return true;
        }
        mark_out_of_sync(write); // the others were, before the handshake
        connect_again(does_not_fit);
    }
    tell_out_of_sync(write);
    if (write.completed) {
        write_path_.retire(write);
        return false;
    }
    half.net = net_part::failed;
    mark_out_of_sync(write);
    write_path_.check_complete(write);
    return false;
}

void sent_writes::confirmed_stable(const wire::confirm_stable& writes) {
    const app_request* const youngest = write_path_.find(writes.youngest_block_id);
    if (youngest == nullptr || youngest->at[peer_.id].of == nullptr ||
        writes.count > youngest->at[peer_.id].of->writes - youngest->at[peer_.id].of->confirmed) {
        peer_.protocol_error("CONFIRM_STABLE for writes that are not under way");
        return;
    }
    youngest->at[peer_.id].of->confirmed += writes.count;
    context_.plane->writes.confirmed_stable(*youngest, peer_);
}

} // namespace lockstep::replica
