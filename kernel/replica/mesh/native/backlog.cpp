#include "kernel/replica/mesh/native/backlog.hpp"

#include <algorithm>
#include <utility>

#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/quorum.hpp"

namespace lockstep::replica::mesh::native {
namespace {

// A peer that keeps up has flushed a write by then, also on the other side of the world.
constexpr instant backlog_age = milliseconds(500);

bool is_under_protocol_a(const peer& remote) {
    return remote.net.protocol == options::protocol::a;
}

// The position of a crashed disk jumps with the first generation, which a member cannot count.
bool trails_in_announced_set(const peer_volume& peer_device) {
    const volume& device = peer_device.own;
    const wire::roster& set = led_set(device).announced();
    return peer_device.peer.link.may_have_backlog() &&
           peer_device.peer.link.rules.mesh_version >= 3 &&
           peer_device.peer.handshake.sent_protocol() == options::protocol::a &&
           (set.recipients & bit_of(peer_device)) != 0 && own_disk_is_in_sync(device) &&
           set.position >= state::position_origin;
}

bool gets_set_early(const peer_volume& peer_device) {
    const peer_volume_exchange& exchange = exchange_of(peer_device);
    const std::uint64_t joined = state_of(peer_device).received->roster;
    return state_of(peer_device).knows_it_trails && trails_in_announced_set(peer_device) &&
           joined != 0 && (exchange.was_early || joined == exchange.set_sent);
}

bool has_old_backlog(const peer& remote) {
    const instant oldest = is_under_protocol_a(remote) ? remote.transfers.oldest_sent() : never;
    return oldest != never && schedule_of(remote).has_come(oldest + backlog_age);
}

// Another disk has all writes, and the quorum holds without the peer.
bool can_hand_over_without(const peer_volume& peer_device) {
    const volume& device = peer_device.own;
    return own_disk_is_in_sync(device) && is_dispensable(peer_device) &&
           std::ranges::any_of(device.at, [&device](const peer_volume* each) {
               return each->peer.net.protocol == options::protocol::c &&
                      (led_set(device).in_sync() & bit_of(*each)) != 0;
           });
}

// The leader has pulled ahead of the peer, and has lost another member since.
bool is_missed_by_quorum(const peer_volume& peer_device) {
    const volume& device = peer_device.own;
    return state_of(peer_device).is_behind && own_disk_is_in_sync(device) &&
           state_of(device).has_quorum && !members_have_quorum(device);
}

// As after an engine restart, the quorum does not count as lost while the peer reconnects.
void await_reconnect(leader& self, peer& remote) {
    self.awaited_peers |= bit_of(remote);
    self.restarted_at = remote.all.now();
    remote.each_volume([&self](const peer_volume& each) {
        self.volumes[each.own].regains_quorum = state_of(each.own).has_quorum;
    });
}

} // namespace

bool must_hold_back_set(const peer_volume& peer_device, node_mask confirmed) {
    const volume& device = peer_device.own;
    node_mask awaited = led_set(device).announced().in_step & ~confirmed;
    for (const peer_volume* each : device.at) {
        awaited &= is_under_protocol_a(each->peer) ? ~bit_of(*each) : ~node_mask{0};
    }
    return awaited != 0 && gets_set_early(peer_device);
}

void send_set(peer_volume& peer_device, leader_volume& led) {
    peer& remote = peer_device.peer;
    const wire::roster& set = led.set.announced();
    peer_volume_exchange& exchange = exchange_of(peer_device);
    exchange.was_early = gets_set_early(peer_device);
    state_of(peer_device).knows_it_trails = trails_in_announced_set(peer_device);
    const std::uint64_t before = std::exchange(exchange.set_sent, set.id);
    remote.transfers.hurry();
    if (exchange.was_early) {
        led.overtaken_through = node_of(remote).stream.position();
        remote.link.send(channel::meta, peer_device.number, wire::command::early_roster,
                         wire::early_roster{before, set});
    } else {
        remote.link.send(channel::data, peer_device.number, wire::command::roster, set);
    }
}

void give_up_backlogs(machinery& resource) {
    leader* const self = role_of(resource).as_leader();
    if (self == nullptr) {
        return;
    }
    for (peer* each : resource.peers) {
        const auto is_needed = [](const peer_volume& one) { return !can_hand_over_without(one); };
        if (resource.demoting() && !each->any_volume(is_needed) && has_old_backlog(*each)) {
            drop_link(*each, connection::unconnected,
                      "the demotion does not wait for the backlog of this peer, which is resynced "
                      "instead");
        } else if (each->any_volume(is_missed_by_quorum) && has_old_backlog(*each)) {
            await_reconnect(*self, *each);
            drop_link(*each, connection::unconnected,
                      "the quorum needs this peer, which returns sooner without its backlog");
        }
    }
}

} // namespace lockstep::replica::mesh::native
