#include "daemon/cli/disaster_recovery/assessment.hpp"

#include <algorithm>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "kernel/base/local_time.hpp"

namespace lockstep::takeover {

using control::connection_snapshot;
using control::volume_snapshot;
using state::disk;

// An engine of 0.3.0 has a point only for each volume that is being resynced.
static state::copy_state copy_state_here(const control::snapshot& state) {
    if (state.copy.state != state::copy_state::unknown) {
        return state.copy.state;
    }
    if (std::ranges::none_of(state.volumes, [](const volume_snapshot& each) {
            return each.state.disk == disk::inconsistent;
        })) {
        return state::copy_state::consistent;
    }
    return std::ranges::all_of(state.volumes, &volume_snapshot::rollback_id)
               ? state::copy_state::has_rollback
               : state::copy_state::not_saved;
}

bool needs_rollback(const control::snapshot& state) {
    return state::needs_rollback(copy_state_here(state));
}

std::uint32_t lost_nodes(const control::snapshot& state) {
    std::uint32_t nodes = 0;
    for (const connection_snapshot& each : state.connections) {
        if (!each.is_linked()) {
            nodes |= each.peer && state.is_mesh ? 1U << each.peer->node_id : ~0U;
        }
    }
    return nodes;
}

static result<> check_peers(const control::snapshot& state) {
    const bool knows_primary =
        state.knows_primary ||
        std::ranges::any_of(state.connections, [](const connection_snapshot& each) {
            return each.peer_role == state::role::primary;
        });
    if (state.role == state::role::primary || knows_primary) {
        return fail(knows_primary ? "a connected node is still Primary"
                                  : "this node is Primary already",
                    {},
                    knows_primary ? "for a planned move, demote that node and run drbdadm primary "
                                    "here; that loses nothing"
                                  : "");
    }
    const bool has_source =
        std::ranges::any_of(state.connections, [](const connection_snapshot& peer) {
            return std::ranges::any_of(
                peer.peer_devices, [](const control::peer_device_snapshot& each) {
                    return each.state.connection >= state::connection::connected &&
                           each.state.peer_disk == disk::up_to_date;
                });
        });
    if (has_source && copy_state_here(state) != state::copy_state::consistent) {
        return fail("a connected node has newer data, and this disk is being resynced from it", {},
                    "wait for the end of the resync, or promote that node");
    }
    return {};
}

static result<> check_disks(const control::snapshot& state) {
    for (const volume_snapshot& each : state.volumes) {
        if (each.state.disk < disk::inconsistent) {
            return fail(fmt::format("volume {} has no disk here", each.volume), {},
                        "run drbdadm attach, or take over on a node with a disk");
        }
    }
    const state::copy_state copy = copy_state_here(state);
    if (state::is_usable(copy)) {
        return {};
    }
    const std::string since =
        state.copy.since == 0 ? ""
                              : fmt::format(" since {:%F %T %Z}",
                                            local_time(static_cast<std::time_t>(state.copy.since)));
    return fail(fmt::format("this copy is unusable{}: {}", since, state::text(copy)), {},
                "restore a backup; drbdadm primary --force would use a mixture of old and new "
                "blocks");
}

static std::string loss_of(const control::snapshot& state, std::uint64_t now) {
    const std::uint64_t until =
        std::ranges::min(state.volumes, {}, &volume_snapshot::complete_until).complete_until;
    if (until == 0 || until > now) {
        return "It is not known how old these data are: all that was written since this node was "
               "last in sync is lost.\n";
    }
    const std::uint64_t age = now - until;
    return fmt::format("These data have all writes until {:%F %T %Z}, {}:{:02}:{:02} ago. Whatever "
                       "was written later may be lost.\n",
                       local_time(static_cast<std::time_t>(until)), age / 3600, age / 60 % 60,
                       age % 60);
}

result<std::string> assess(const control::snapshot& state, bool promotes, std::uint64_t now) {
    if (state.volumes.empty()) {
        return fail("the resource has no volume", {}, "run drbdadm up");
    }
    return check_peers(state)
        .and_then([&] { return check_disks(state); })
        .and_then([&]() -> result<std::string> {
            if (!promotes && !needs_rollback(state)) {
                return fail("all disks are consistent, so there is nothing to roll back");
            }
            std::string text =
                needs_rollback(state)
                    ? "A resync was interrupted, or was due. All disks return to their last "
                      "consistent state, and the next resync is a full one.\n"
                    : "The disks are consistent.\n";
            text += loss_of(state, now);
            if (promotes) {
                text += fmt::format("This node disconnects from the nodes that it cannot reach{}, "
                                    "and becomes Primary. "
                                    "Make sure that no other node serves the resource.\n",
                                    state.is_mesh ? ", turns quorum off" : "");
            }
            return text;
        });
}

} // namespace lockstep::takeover
