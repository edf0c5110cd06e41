#include "kernel/replica/mesh/common/engine_restart.hpp"

#include "kernel/replica/mesh/common/quorum.hpp"
#include "kernel/replica/mesh/common/role_changes.hpp"

namespace lockstep::replica::mesh {

std::string_view restart_obstacle(const machinery& resource) {
    if (!protocol_of(resource).permits(operation::engine_restart).ok) {
        return "that is not supported in a mesh with DRBD 9";
    }
    if (has_forwarder(resource)) {
        return "another node is Primary too";
    }
    if (is_superseded(resource)) {
        return "another node has newer data";
    }
    return any_volume(resource, [](const volume& each) { return !own_disk_is_in_sync(each); })
               ? "a local disk is not UpToDate"
               : "";
}

bool awaits_reconnects(machinery& resource) {
    leader& self = *role_of(resource).as_leader();
    node_mask awaited = 0;
    for (const peer* each : resource.peers) {
        // A new connection may be checked for that long before it is used.
        const std::uint32_t check_ds = each->net.socket_check_timeout_ds != 0
                                           ? each->net.socket_check_timeout_ds
                                           : each->net.ping_timeout_ds;
        const instant end = self.restarted_at + deciseconds(each->net.timeout_ds + check_ds);
        if ((self.awaited_peers & bit_of(*each)) != 0 &&
            (!has_same_vote(*each) || !each->all_volumes_met()) &&
            !schedule_of(resource).has_come(end)) {
            awaited |= bit_of(*each);
        }
    }
    self.awaited_peers = awaited;
    return awaited != 0;
}

// With quorum-minimum-redundancy, the quorum returns only after the resync.
bool keeps_quorum_over_restart(volume& device, bool has_votes) {
    leader_volume* const led = led_volume(device);
    if (led == nullptr || !led->regains_quorum) {
        return false;
    }
    node_mask disks = own_bit(device);
    each_neighbour(device, [&disks](const peer_volume& each, const report& received) {
        disks |= has_disk(received) ? bit_of(each) : 0;
    });
    led->regains_quorum =
        led->set.service() != service::runs &&
        (awaits_reconnects(*device.owner) || (has_votes && is_redundant(device, disks, disks)));
    return led->regains_quorum;
}

} // namespace lockstep::replica::mesh
