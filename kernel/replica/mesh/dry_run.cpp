#include "kernel/replica/mesh/dry_run.hpp"

#include <fmt/format.h>

#include "kernel/replica/mesh/links.hpp"

namespace lockstep::replica::mesh {

namespace {

// Of this disk to the peer's. An Inconsistent disk is behind any other of its generation.
kinship relation_of_data(const peer_volume& there, const report& said) {
    const volume& target = there.own;
    const kinship found = kinship_of(state_of(target), said);
    const bool has_data = target.has_disk(disk::outdated);
    if (found == kinship::diverged && has_data && is_complete(said)) {
        return there.peer.handshake.discard_my_data() ? kinship::older : found;
    }
    if (found != kinship::same && found != kinship::diverged) {
        return found;
    }
    if (has_data != is_complete(said)) {
        return has_data ? kinship::newer : kinship::older;
    }
    if (follows(target) != (said.roster != 0)) {
        return follows(target) ? kinship::newer : kinship::older;
    }
    if (!has_data || follows(target) || state_of(target).position == said.position) {
        return kinship::same;
    }
    return state_of(target).position > said.position ? kinship::newer : kinship::older;
}

std::string verdict_on(const peer_volume& there, const report& said) {
    const volume& target = there.own;
    const auto resync = [](std::string_view role, bool is_full) {
        return fmt::format("this node would become {}, doing a {} resync.", role,
                           is_full ? "full" : "bitmap-based");
    };
    if (!target.has_disk() || !has_disk(said)) {
        return "there would be no resync, because one of the nodes has no disk.";
    }
    switch (relation_of_data(there, said)) {
    case kinship::older:
        return resync("SyncTarget",
                      needs_full_sync(state_of(target), *target.owner->node_id, said));
    case kinship::newer:
        return resync("SyncSource",
                      needs_full_sync(said, there.peer.node_ids->peer, state_of(target)));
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

void dry_run_report_received(peer_volume& there, const report& said) {
    if (!std::exchange(state_of(there).is_dry_run_done, true)) {
        there.peer.all.log(log_level::notice, there, "Dry run: " + verdict_on(there, said));
        look_again(there.peer.all);
    }
}

void drive_dry_run(peer& with) {
    instant& end = state_of(with).dry_run_ends_at;
    end = std::min(end, with.all.now() + deciseconds(with.net.timeout_ds));
    if (!with.any_volume([](const peer_volume& each) { return !state_of(each).is_dry_run_done; })) {
        stand_alone(with, {}, parting::by_command);
    } else if (with.all.now() >= end) {
        stand_alone(with,
                    "Dry run: the peer has not reported all volumes. Give --tentative on one node "
                    "only.",
                    parting::refused);
    } else {
        node_of(with.all).alarm.arm_earlier(end);
    }
}

} // namespace lockstep::replica::mesh
