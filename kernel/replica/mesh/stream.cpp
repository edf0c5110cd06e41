#include "kernel/replica/mesh/stream.hpp"

#include <cerrno>

#include "kernel/replica/mesh/pass_on.hpp"
#include "kernel/replica/mesh/pull_ahead.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

using wire::command;

namespace {

bool is_recipient(const volume& target, node_mask node) {
    return (state_of(target).office.roster.recipients & node) != 0;
}

void send(app_request& write, peer& to) {
    const std::uint64_t before = write.position - write.sectors();
    // DRBD 9 does not count the writes to a disk that it has lost.
    const bool may_be_miscounted =
        std::exchange(state_of(to).last_volume, write.target->number) != write.target->number &&
        to.is_numbered();
    if (std::exchange(state_of(to).sent_through, write.position) != before || may_be_miscounted) {
        to.link.send(channel::data, wire::whole_resource, command::dagtag, wire::dagtag{before});
    }
    if (!to.link.up) {
        to.sent.mark_out_of_sync(write);
        return;
    }
    to.sent.enter_epoch(write);
    to.sent.send(write, own_disk_is_in_step(*write.target));
}

// When the own disk goes a generation follows, which a peer stores behind all earlier writes.
bool is_waited_for(const peer_volume& there) {
    return there.peer.net.protocol == options::protocol::c || !own_disk_is_in_step(there.own);
}

bool has_ended_everywhere(const app_request& write) {
    return write.started && write.local != local_part::pending &&
           std::ranges::all_of(write.target->at, [&write](const peer_volume* each) {
               const peer_half& half = write.at[each->peer.id];
               return half.net_done || (state_of(*each).is_behind && half.lacks_it) ||
                      (write.position <= state_of(each->peer).stable_through && !half.under_way());
           });
}

node_mask holders_of(const app_request& write) {
    node_mask nodes = write.local == local_part::done ? own_bit(*write.target) : 0;
    for (const peer_volume* each : write.target->at) {
        const peer_half& half = write.at[each->peer.id];
        nodes |= half.net == net_part::acknowledged && !half.lacks_it ? bit_of(*each) : 0;
    }
    return nodes;
}

void send_peer_ack(machinery& all, const wire::peer_ack& ack) {
    for (peer* each : all.peers) {
        // DRBD 9 drops the connection for a position that it has not had in this one.
        const bool is_awaited =
            each->is_numbered()
                ? each->is_connected() && (ack.nodes & mask_of(each->node_ids->peer)) != 0 &&
                      ack.position > state_of(*each).acknowledged_through
                : state_of(*each).sent_through > state_of(*each).acknowledged_through;
        if (is_awaited) {
            state_of(*each).acknowledged_through = ack.position;
            each->link.send(channel::meta, wire::whole_resource, command::peer_ack, ack);
        }
    }
}

// By the channel of PEER_ACK, so that it clears nothing which a later one has marked.
void tell_in_step(volume& target) {
    office& ours = state_of(target).office;
    if (ours.service != service::runs || is_mixed(*target.owner) ||
        !std::exchange(ours.may_tell_in_step, false)) {
        return;
    }
    each_neighbour(target, [&ours](peer_volume& there, const report& said) {
        if (ours.dropped == 0 && (ours.roster.in_step & bit_of(there)) != 0 &&
            (said.marked & ours.roster.in_step) != 0) {
            there.peer.link.send(channel::meta, there.number, command::in_step_notice,
                                 wire::in_step_notice{ours.roster.id});
        }
    });
}

} // namespace

void start_write(app_request& write) {
    volume& target = *write.target;
    machinery& all = *target.owner;
    drop_congested_peers(target);
    const bool is_local = is_recipient(target, own_bit(target));
    const bool has_room = std::ranges::all_of(target.at, [](peer_volume* each) {
        return state_of(*each).is_behind || each->peer.transfers.make_room();
    });
    if (!has_room || state_of(target).office.service != service::runs) {
        all.writes.hold(write);
        return;
    }
    write.position = node_of(all).stream_position += write.sectors();
    node_of(all).stream.push_back(write);
    state_of(target).office.roster.position += write.sectors();
    target.counters.written_sectors += write.sectors();
    all.writes.assign_block_id(write);
    write.local = is_local ? local_part::pending : local_part::none;
    write.disk_is_gone = false;
    for (peer_volume* each : target.at) {
        if (is_recipient(target, bit_of(*each))) {
            send(write, each->peer);
        } else if (is_local) {
            each->peer.sent.mark_out_of_sync(write);
            if (state_of(*each).mixed.run) {
                each->peer.link.send(channel::data, target.number, command::out_of_sync,
                                     wire::block_range{write.sector, write.size, 0});
            }
        }
    }
    write.started = true;
    if (is_local) {
        state_of(target).position += write.sectors();
        all.writes.submit_local(write);
    }
}

void start_flush(app_request& flush) {
    volume& target = *flush.target;
    flush.position = state_of(target).office.completed_writes;
    for (peer_volume* each : target.at) {
        if (is_recipient(target, bit_of(*each)) && is_waited_for(*each) &&
            each->peer.transfers.wait_for_all(flush)) {
            flush.at[each->peer.id].net = net_part::sent;
            each->peer.transfers.hurry();
        }
    }
    flush.started = true;
    if (is_recipient(target, own_bit(target))) {
        flush.local = local_part::pending;
        target.owner->writes.submit_local(flush);
    } else {
        check_complete(flush);
    }
}

void check_complete(app_request& request) {
    volume& target = *request.target;
    write_path& writes = target.owner->writes;
    office& ours = state_of(target).office;
    if (request.completed || !request.started || request.local == local_part::pending ||
        request.at.any([&request](const peer_half& half) { return half.is_awaited(request.op); })) {
        return;
    }
    if (ours.service == service::fails) {
        writes.complete(request, EIO);
        writes.retire(request);
    } else if (request.is_void && !request.is_in_stream()) {
        retry_write(request);
    } else if (request.is_void || ours.service == service::waits) {
        writes.park(request);
    } else {
        // The flush after such a write may be skipped.
        if (request.parent->is_commit && ours.flushed_writes == ours.completed_writes) {
            ++ours.flushed_writes;
        }
        ours.completed_writes += request.is_write() ? 1 : 0;
        ours.flushed_writes =
            std::max(ours.flushed_writes, request.is_write() ? 0 : request.position);
        writes.complete(request, 0);
        writes.retire(request);
    }
}

bool own_disk_is_in_step(const volume& target) {
    const office& ours = state_of(target).office;
    return (ours.roster.in_step & ~ours.dropped & own_bit(target)) != 0;
}

peer_volume* peer_to_read_from(const volume& target) {
    const office& ours = state_of(target).office;
    peer_volume* best = nullptr;
    for (peer_volume* each : target.at) {
        if ((ours.roster.in_step & ~ours.dropped & bit_of(*each)) != 0 && is_waited_for(*each) &&
            each->serves_reads &&
            (best == nullptr || each->counters.pending_reads < best->counters.pending_reads)) {
            best = each;
        }
    }
    return best;
}

void acknowledge_stream(machinery& all) {
    auto& stream = node_of(all).stream;
    std::optional<wire::peer_ack> ack;
    while (!stream.empty() && has_ended_everywhere(*stream.front())) {
        app_request& write = *stream.pop_front();
        const node_mask holders = holders_of(write);
        const auto before = std::exchange(ack, wire::peer_ack{holders, write.position});
        state_of(*write.target).office.may_tell_in_step = true;
        write.completed ? all.writes.retire(write) : check_complete(write);
        if (before && before->nodes != holders) {
            send_peer_ack(all, *before);
        }
    }
    if (ack) {
        send_peer_ack(all, *ack);
    }
    for (auto& [number, each] : all.volumes) {
        tell_in_step(*each);
    }
}

} // namespace lockstep::replica::mesh
