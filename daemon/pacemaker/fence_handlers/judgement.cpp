#include "daemon/pacemaker/fence_handlers/judgement.hpp"

namespace lockstep::fence_handlers {

peer_is condition_of(const cib::configuration& cluster, const std::string& node,
                     bool pretend_unseen) {
    const cib::node_state* const found = cluster.state_of_host(node);
    if (found == nullptr) {
        if (pretend_unseen) {
            return peer_is::online;
        }
        // Who was not seen since the start of the cluster is turned off to be sure.
        return cluster.is_on("stonith-enabled", true) && cluster.is_on("startup-fencing", true)
                   ? peer_is::awaited
                   : peer_is::gone;
    }
    const cib::node_state& peer = *found;
    const bool has_left = !peer.is_member && !peer.is_online;
    if (has_left && peer.is_expected_down) {
        return peer_is::off;
    }
    if (cluster.is_on("stonith-enabled", true)) {
        return peer.is_member && peer.is_online && !peer.is_banned ? peer_is::online
                                                                   : peer_is::awaited;
    }
    return peer.is_online ? peer_is::online : peer_is::gone;
}

verdict judge(const circumstances& all) {
    if (!all.quorum) {
        return {false, answer::broken, "this node is without quorum"};
    }
    if (all.here.peers_up_to_date) {
        return {false, answer::broken, "all disks of the peers are UpToDate"};
    }
    if (!all.here.configured) {
        return {false, answer::broken, "the resource is not configured here"};
    }
    if (all.all_reachable && all.here.consistent) {
        return {true, answer::fenced, "the peers are reachable"};
    }
    if (all.all_off && all.here.up_to_date) {
        return {true, answer::off, "the peers are turned off"};
    }
    if (all.here.up_to_date) {
        return {true, answer::unreachable, "a peer is lost, and has not been fenced"};
    }
    if (all.unreachable_is_outdated && all.here.consistent) {
        return {true, answer::unreachable,
                "a peer is lost, and the administrator has declared it outdated: if it is not, "
                "writes are lost"};
    }
    return {false, answer::unreachable,
            "a peer is lost, and this node can't know that its own data is current"};
}

} // namespace lockstep::fence_handlers
