#include "kernel/replica/mesh/common/write_stream.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "kernel/replica/mesh/common/pass_on.hpp"
#include "kernel/replica/mesh/common/pull_ahead.hpp"

namespace lockstep::replica::mesh {

using wire::command;

// When the leader loses its disk, a generation follows, which a peer stores behind all earlier
// writes.
static bool is_waited_for(const peer_volume& peer_device) {
    return peer_device.peer.net.protocol == options::protocol::c ||
           !own_disk_is_in_sync(peer_device.own);
}

static node_mask holders_of(const app_request& write) {
    node_mask nodes = write.local == local_part::done ? own_bit(*write.target) : 0;
    for (const peer_volume* each : write.target->at) {
        const peer_half& half = write.at[each->peer.id];
        nodes |= half.net == net_part::acknowledged && !half.lacks_it ? bit_of(*each) : 0;
    }
    return nodes;
}

void write_stream::send(app_request& write, peer& remote, bool own_disk_counts) {
    peer_positions& known = peers_[remote];
    const std::uint64_t before = write.position - write.sectors();
    // DRBD 9 does not count the writes to a disk that it has lost.
    const bool may_be_miscounted =
        std::exchange(known.last_volume, write.target->number) != write.target->number &&
        remote.is_numbered();
    if (std::exchange(known.sent_through, write.position) != before || may_be_miscounted) {
        remote.link.send(channel::data, wire::whole_resource, command::dagtag,
                         wire::dagtag{before});
    }
    if (remote.link.up) {
        remote.sent.enter_epoch(write);
        remote.sent.send(write, own_disk_counts);
    } else {
        remote.sent.mark_out_of_sync(write);
    }
}

void write_stream::announce_position(peer& remote) {
    remote.link.send(channel::data, wire::whole_resource, command::dagtag, wire::dagtag{position_});
    peers_[remote].sent_through.reset();
}

void write_stream::start_write(app_request& write) {
    volume& device = *write.target;
    leader_volume* const led = led_volume(device);
    LOCKSTEP_CHECK(led != nullptr); // write_rules::takes_requests()
    drop_congested_peers(device);
    const node_mask recipients = led->set.announced().recipients;
    const bool is_local = (recipients & own_bit(device)) != 0;
    const bool has_room = std::ranges::all_of(device.at, [](peer_volume* each) {
        return state_of(*each).is_behind || each->peer.transfers.make_room();
    });
    if (!has_room || led->set.service() != service::runs) {
        resource_.writes.hold(write);
        return;
    }
    write.position = position_ += write.sectors();
    writes_.push_back(write);
    led->set.advance(write.sectors());
    device.counters.written_sectors += write.sectors();
    resource_.writes.assign_block_id(write);
    write.local = is_local ? local_part::pending : local_part::none;
    write.disk_is_gone = false;
    for (peer_volume* each : device.at) {
        if ((recipients & bit_of(*each)) != 0) {
            send(write, each->peer, (led->set.in_sync() & own_bit(device)) != 0);
        } else if (is_local) {
            each->peer.sent.mark_out_of_sync(write);
            protocol_of(device).write_withheld(write, *each);
        }
    }
    write.started = true;
    if (is_local) {
        state_of(device).position += write.sectors();
        resource_.writes.submit_local(write);
    }
}

bool write_stream::has_ended_everywhere(const app_request& write) const {
    return write.started && write.local != local_part::pending &&
           std::ranges::all_of(write.target->at, [&](const peer_volume* each) {
               const peer_half& half = write.at[each->peer.id];
               return half.net_done || (half.lacks_it && state_of(*each).is_behind) ||
                      (!half.under_way() && write.position <= peers_[each->peer].stable_through);
           });
}

void write_stream::send_peer_ack(const wire::peer_ack& ack) {
    for (peer* each : resource_.peers) {
        peer_positions& known = peers_[*each];
        // DRBD 9 drops the connection for a position that it has not had in this connection.
        const bool is_awaited = each->is_numbered()
                                    ? each->is_connected() && (ack.nodes & bit_of(*each)) != 0 &&
                                          ack.position > known.acknowledged_through
                                    : known.sent_through > known.acknowledged_through;
        if (is_awaited) {
            known.acknowledged_through = ack.position;
            each->link.send(channel::meta, wire::whole_resource, command::peer_ack, ack);
        }
    }
}

void write_stream::acknowledge() {
    std::optional<wire::peer_ack> ack;
    while (!writes_.empty() && has_ended_everywhere(*writes_.front())) {
        app_request& write = *writes_.pop_front();
        const node_mask holders = holders_of(write);
        const auto before = std::exchange(ack, wire::peer_ack{holders, write.position});
        if (leader_volume* const led = led_volume(*write.target)) {
            led->owes_in_sync_notice = true;
        }
        write.completed ? resource_.writes.retire(write) : check_complete(write);
        if (before && before->nodes != holders) {
            send_peer_ack(*before);
        }
    }
    if (ack) {
        send_peer_ack(*ack);
    }
}

void start_flush(app_request& flush) {
    volume& device = *flush.target;
    const leader_volume& led = role_of(device).view(device);
    const node_mask recipients = led.set.announced().recipients;
    flush.position = led.completed_writes;
    for (peer_volume* each : device.at) {
        if ((recipients & bit_of(*each)) != 0 && is_waited_for(*each) &&
            each->peer.transfers.wait_for_all(flush)) {
            flush.at[each->peer.id].net = net_part::sent;
            each->peer.transfers.hurry();
        }
    }
    flush.started = true;
    if ((recipients & own_bit(device)) != 0) {
        flush.local = local_part::pending;
        device.owner->writes.submit_local(flush);
    } else {
        check_complete(flush);
    }
}

static void count_completed(leader_volume& led, const app_request& request) {
    // A write with FUA needs no flush, and the one after it may be skipped.
    led.completed_writes += request.is_write() && !request.fua ? 1 : 0;
    led.flushed_writes = std::max(led.flushed_writes, request.is_write() ? 0 : request.position);
}

void check_complete(app_request& request) {
    const volume& device = *request.target;
    write_path& writes = device.owner->writes;
    if (request.completed || !request.started || request.local == local_part::pending ||
        request.at.any([&request](const peer_half& half) { return half.is_awaited(request.op); })) {
        return;
    }
    const service now = service_of(device);
    if (now == service::fails) {
        writes.finish(request, EIO);
    } else if (request.is_void && !request.is_in_stream()) {
        retry_write(request);
    } else if (request.is_void || now == service::waits) {
        writes.park(request);
    } else {
        count_completed(*led_volume(device), request);
        writes.finish(request, 0);
    }
}

peer_volume* peer_to_read_from(const volume& device) {
    const node_mask in_sync = led_set(device).in_sync();
    peer_volume* best = nullptr;
    for (peer_volume* each : device.at) {
        if ((in_sync & bit_of(*each)) != 0 && is_waited_for(*each) && each->serves_reads &&
            (best == nullptr || each->counters.pending_reads < best->counters.pending_reads)) {
            best = each;
        }
    }
    return best;
}

} // namespace lockstep::replica::mesh
