#include "daemon/takeover/assessment.hpp"

#include <algorithm>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "kernel/base/local_time.hpp"

namespace lockstep::takeover {

using control::connection_snapshot;
using control::volume_snapshot;
using state::disk;

bool needs_rollback(const control::snapshot& state) {
    return std::ranges::any_of(state.volumes, [](const volume_snapshot& each) {
        return each.state.disk == disk::inconsistent;
    });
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
    if (has_source && needs_rollback(state)) {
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
        if (each.state.disk == disk::inconsistent && each.rollback_id == 0) {
            return fail(fmt::format("volume {} is Inconsistent, and the blocks that its resync has "
                                    "overwritten were not saved",
                                    each.volume),
                        {},
                        "restore a backup; drbdadm primary --force would use a mixture of old and "
                        "new blocks");
        }
    }
    return {};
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
            std::string text = needs_rollback(state)
                                   ? "A resync was interrupted. The disks return to their last "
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
