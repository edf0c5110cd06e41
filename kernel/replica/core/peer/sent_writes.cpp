#include "kernel/replica/core/peer/sent_writes.hpp"

#include <array>

#include "kernel/replica/core/application/write_path.hpp"
#include "kernel/replica/core/integrity/digests.hpp"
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
    if (write.at[to.id].may_set_in_sync) {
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
    peer_.transfers.send_due_barriers(*write.at[peer_.id].of);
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
    half.sent_at = context_.now();
    const bool resyncing = is_running(there.state.connection);
    half.may_set_in_sync = resyncing;
    // Without a good disk here it is the peer's that counts, whatever the protocol.
    half.ack = wanted_ack_of(resyncing || (!own_disk_counts && peer_.link.rules.has_ack_flags()));
    ++there.counters.net_pending;
    there.counters.sent_sectors += write.sectors();
    half.awaits_barrier =
        write.fua && ((!peer_.link.rules.has_flush_flags() && needs_peer_flush(target)) ||
                      (!write.completed && writes_over_kept(write)));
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

} // namespace lockstep::replica
