#include "kernel/replica/core/peer/write_conflicts.hpp"

#include "kernel/base/marker.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

using wire::command;
namespace data_flag = wire::data_flag;

write_conflicts::write_conflicts(peer& with) : peer_(with) {}

// Serial number arithmetic: the counter wraps.
void write_conflicts::sequence_seen(peer_volume& target, std::uint32_t sequence) {
    if (static_cast<std::int32_t>(sequence - target.peer_sequence) > 0) {
        target.peer_sequence = sequence;
        target.own.retry_overlaps |= decides();
    }
}

bool write_conflicts::decides() const {
    return peer_.link.resolve_conflicts && peer_.net.allow_two_primaries;
}

// An answer to a write of ours that the peer gave before it sent this one is still on its way, on
// the other connection: before it is here, ours would look like written at the same time.
bool write_conflicts::answer_missing(const peer_request& write) const {
    const std::uint32_t before = write.sequence - 1;
    return decides() && peer_.requests.current(write) &&
           static_cast<std::int32_t>(before - write.target->peer_sequence) > 0;
}

write_conflicts::turn write_conflicts::judge(peer_request& write) {
    peer_volume& target = *write.target;
    bool wait = false;
    bool inside = false;
    bool concurrent = false;
    target.own.in_flight.for_each_overlap(
        write.sector, write.sectors(), [&](const interval_set::node& node) {
            if (peer_requests::is_asked(node)) {
                return;
            }
            if (node.owner == nullptr) {
                wait = true; // a resync write, or an earlier write of the peer
                return;
            }
            const auto& mine = *static_cast<const app_request*>(node.owner);
            if (!mine.started) {
                return; // writes_over(): it looks again before it begins
            }
            wait |= mine.local == local_part::pending;
            if (mine.at[peer_.id].net == net_part::queued ||
                mine.at[peer_.id].net == net_part::sent) {
                concurrent = true;
                inside |=
                    node.sector() <= write.sector && node.end() >= write.sector + write.sectors();
            }
        });
    if (wait || !concurrent || !peer_.net.allow_two_primaries) {
        return wait ? turn::later : turn::now;
    }
    if (!peer_.link.resolve_conflicts) {
        return turn::later; // until the peer has said what becomes of ours
    }
    // What stands in for a write with FUA would have to be durable, too: it is sent again instead.
    inside &= (write.flags & data_flag::fua) == 0;
    peer_.requests.send_ack(write, inside || !peer_.link.rules.has_ack_flags()
                                       ? command::superseded
                                       : command::retry_write);
    peer_.writes.left_epoch(write);
    return turn::none;
}

bool write_conflicts::writes_over(const app_request& write) {
    bool found = false;
    write.target->in_flight.for_each_overlap(
        write.sector, write.sectors(), [&](const interval_set::node& node) {
            marker("write-meets-scrub-lock", node.owner == nullptr && node.tag != 0);
            found |= node.owner == nullptr && node.tag == 0;
        });
    return found;
}

void write_conflicts::retry(app_request& write) {
    // The overlapping write of the other node goes first: it is here and waits for ours, or on its
    // way on the other connection. Ours starts over, with new DATA, as if it had only now been
    // asked for; if the other is not here by then, it loses again.
    if (write.at[peer_.id].of != nullptr) {
        peer_.transfers.lost_conflict(write);
    }
    write.at[peer_.id].net = net_part::none;
    write.at[peer_.id].net_done = true;
    peer_.congestion.left(write);
    write.postponed = write.local == local_part::pending;
    if (!write.postponed) {
        begin_behind(write);
    }
}

void write_conflicts::begin_behind(app_request& write) {
    volume& target = *write.target;
    target.release_range(write.interval);
    write.postponed = false;
    write.started = false;
    write.on_disk_only = write.local != local_part::none;
    write.local = local_part::none;
    target.waiting_overlap.push_back(write);
    target.retry_overlaps = true;
}

bool write_conflicts::differs_by_postponed(const peer_request& block) const {
    return peer_.net.allow_two_primaries &&
           block.target->own.application_requests.any([&block](const app_request& each) {
               return each.on_disk_only && overlap(each, block);
           });
}

void write_conflicts::give_up_postponed(volume& target) {
    for (app_request* each : target.application_requests) {
        if (each->on_disk_only && target.has_disk()) {
            target.disk->bits.set(each->sector, each->sectors());
        }
    }
}

} // namespace lockstep::replica
