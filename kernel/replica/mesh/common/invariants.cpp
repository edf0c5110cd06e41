// The rules that the state of a mesh obeys between events, where its types cannot express them.
// The simulator checks them after each event, and those of the protocol too.
#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {
namespace {

const char* broken_leader_invariant(const volume& device) {
    const replica_set& led = led_set(device);
    const wire::roster& set = led.announced();
    if ((set.witnesses & set.recipients) != 0) {
        return "A tie-breaker receives no writes.";
    }
    if ((led.dropped() & ~set.members()) != 0) {
        return "Only a member of the replica set can be dropped from it.";
    }
    if (led.service() != service::runs) {
        return nullptr;
    }
    if (!state_of(device).has_quorum) {
        return "Requests run only with quorum.";
    }
    if (led.generations_owed() != 0) {
        return "Requests wait for the generations that follow a promotion or a lost disk.";
    }
    if (!protocol_of(device).is_confirmed(device)) {
        return "Requests wait until all members have stored the replica set.";
    }
    return nullptr;
}

const char* broken_resync_invariant(const volume& device) {
    unsigned sources = 0;
    for (const peer_volume* each : device.at) {
        const connection now = each->state.connection;
        if (state_of(*each).received && !each->peer.link.up) {
            return "A peer's report is forgotten with its connection.";
        }
        if (now > connection::connected && now < connection::ahead && !device.has_disk()) {
            return "A resync or verify needs a disk.";
        }
        sources += now == connection::sync_target ? 1 : 0;
    }
    if (sources > 1) {
        return "A disk is resynced from one peer at a time.";
    }
    if (sources == 1 && device.state.disk != disk::inconsistent) {
        return "A sync target is Inconsistent.";
    }
    return nullptr;
}

} // namespace

const char* node::broken_invariant() const {
    if (schedule.is_due()) {
        return "An event ends only after the node has acted on all its changes.";
    }
    if (is_primary(resource) != (resource.common.role == role::primary)) {
        return "The data path is Primary exactly on a leader or a superseded node.";
    }
    for (const auto& [number, each] : resource.volumes) {
        for (const auto check : {broken_leader_invariant, broken_resync_invariant}) {
            if (const char* const broken = check(*each)) {
                return broken;
            }
        }
    }
    return protocol->broken_invariant();
}

} // namespace lockstep::replica::mesh
