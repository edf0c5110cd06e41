#include "kernel/replica/mesh/native/dry_run.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/mesh/common/connections.hpp"

namespace lockstep::replica::mesh::native {
namespace {

// The relation of the local disk to the peer's. An Inconsistent disk is behind any other of its
// generation.
kinship relation_of_data(const peer_volume& peer_device, const report& received) {
    const volume& device = peer_device.own;
    const kinship found = kinship_of(state_of(device), received);
    const bool has_data = device.has_disk(disk::outdated);
    if (found == kinship::diverged && has_data && is_complete(received)) {
        return peer_device.peer.handshake.discard_my_data() ? kinship::older : found;
    }
    if (found != kinship::same && found != kinship::diverged) {
        return found;
    }
    if (has_data != is_complete(received)) {
        return has_data ? kinship::newer : kinship::older;
    }
    if (is_member(device) != (received.roster != 0)) {
        return is_member(device) ? kinship::newer : kinship::older;
    }
    if (!has_data || is_member(device) || state_of(device).position == received.position) {
        return kinship::same;
    }
    return state_of(device).position > received.position ? kinship::newer : kinship::older;
}

std::string verdict_on(const peer_volume& peer_device, const report& received) {
    const volume& device = peer_device.own;
    const auto resync = [](std::string_view role, bool is_full) {
        return fmt::format("this node would become {}, doing a {} resync.", role,
                           is_full ? "full" : "bitmap-based");
    };
    if (!device.has_disk() || !has_disk(received)) {
        return "there would be no resync, because one of the nodes has no disk.";
    }
    switch (relation_of_data(peer_device, received)) {
    case kinship::older:
        return resync("SyncTarget",
                      needs_full_sync(state_of(device), *device.owner->node_id, received));
    case kinship::newer:
        return resync("SyncSource",
                      needs_full_sync(received, peer_device.peer.node_ids->peer, state_of(device)));
    case kinship::diverged:
        return "the disks have diverged. Unless one is unchanged or an after-sb policy decides, "
               "that is a split brain.";
    case kinship::unrelated:
        return "the disks hold unrelated data, so the connection would be refused.";
    case kinship::same:
        break;
    }
    return "there would be no resync.";
}

} // namespace

void dry_run_report_received(peer_volume& peer_device, const report& received) {
    if (!std::exchange(exchange_of(peer_device).is_dry_run_done, true)) {
        peer_device.peer.all.log(log_level::notice, peer_device,
                                 "Dry run: " + verdict_on(peer_device, received));
    }
}

void drive_dry_run(peer& remote) {
    instant& end = exchange_of(remote).dry_run_ends_at;
    end = std::min(end, remote.all.now() + deciseconds(remote.net.timeout_ds));
    if (!remote.any_volume(
            [](const peer_volume& each) { return !exchange_of(each).is_dry_run_done; })) {
        stand_alone(remote, {}, parting::by_command);
    } else if (schedule_of(remote).has_come(end)) {
        stand_alone(remote,
                    "Dry run: the peer has not reported all volumes. Give --tentative on one node "
                    "only.",
                    parting::refused);
    }
}

} // namespace lockstep::replica::mesh::native
