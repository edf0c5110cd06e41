#include "agent/status/health.hpp"
#include "agent/status/quorum_outlook.hpp"
#include "kernel/control/protocol/promotion.hpp"
#include "kernel/control/protocol/state_words.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace lockstep {

namespace {

using control::connection_snapshot;
using control::peer_device_snapshot;
using control::snapshot;
using control::volume_snapshot;
using state::connection;
using state::disk;

template <class Condition>
bool any_volume(const snapshot& of, Condition holds) {
    return std::any_of(of.volumes.begin(), of.volumes.end(), holds);
}

template <class Condition>
bool any_peer_device(const connection_snapshot& of, Condition holds) {
    return std::ranges::any_of(of.peer_devices, holds);
}

disk peer_disk(const snapshot& pair, const volume_snapshot& volume) {
    return pair.first_connection().peer_device(volume.volume).state.peer_disk;
}

bool is_primary(const snapshot& of) {
    return of.role == state::role::primary;
}

bool lacks_disk(const volume_snapshot& of) {
    return of.state.disk <= disk::failed && !of.client;
}

bool is_attaching(const volume_snapshot& of) {
    return of.state.disk == disk::attaching;
}

bool is_behind(const volume_snapshot& of) {
    return of.state.disk == disk::inconsistent || of.state.disk == disk::outdated;
}

std::string names_of(const snapshot& of, bool (*which)(const volume_snapshot&)) {
    std::string all;
    for (const volume_snapshot& each : of.volumes) {
        if (which(each)) {
            all += fmt::format("{}{}", all.empty() ? "" : ", ", each.volume);
        }
    }
    return of.volumes.size() == 1 ? "its disk" : "the disk of volume " + all;
}

// Of the volume that takes longest.
std::string progress_of(const connection_snapshot& of) {
    const peer_device_snapshot* slowest = nullptr;
    for (const peer_device_snapshot& each : of.peer_devices) {
        if (each.progress.running &&
            (slowest == nullptr || each.progress.seconds_left > slowest->progress.seconds_left)) {
            slowest = &each;
        }
    }
    if (slowest == nullptr) {
        return "";
    }
    const control::progress_snapshot& progress = slowest->progress;
    const std::string done = fmt::format("{} % done", progress.done_permille / 10);
    if (progress.seconds_left == ~std::uint64_t{0}) {
        return " (" + done + ")";
    }
    return fmt::format(" ({}, {} min left)", done, (progress.seconds_left + 59) / 60);
}

health frozen(const snapshot& of) {
    if (of.suspended_user) {
        return {urgency::at_once,
                "I/O is suspended by suspend-io. Run drbdadm resume-io to continue."};
    }
    if (of.suspended_no_data) {
        return {urgency::at_once, "I/O is suspended because no UpToDate disk is reachable: attach "
                                  "the disk, or connect the peer."};
    }
    const bool is_connected = std::ranges::all_of(
        of.connections, [](const auto& each) { return each.state >= connection::connected; });
    return {urgency::at_once,
            fmt::format("Writes wait until the fence-peer handler has answered: {}.",
                        is_connected ? "a disk is not UpToDate, as after a resize or a disk error"
                                     : "the peer is lost")};
}

health without_disk(const snapshot& of) {
    const std::string disk = names_of(of, lacks_disk);
    const bool peer_has_all = !any_volume(of, [&of](const volume_snapshot& each) {
        return lacks_disk(each) && peer_disk(of, each) != disk::up_to_date;
    });
    if (!peer_has_all) {
        return {urgency::at_once,
                fmt::format("No current data can be reached: {} is missing here, and the peer is "
                            "not UpToDate. Repair the disk, and run drbdadm attach.",
                            disk)};
    }
    return {urgency::at_once,
            fmt::format("Only the peer has the data: {} is missing here. If the peer died now, the "
                        "service would stop. Repair the disk, and run drbdadm attach.",
                        disk)};
}

health apart(const snapshot& of) {
    if (of.first_connection().gave_up == "split-brain") {
        return {urgency::at_once, "Split brain: both nodes wrote while disconnected. Run lockstep "
                                  "divergence to compare the sides and see the repair."};
    }
    if (any_volume(of, is_behind)) {
        return {urgency::at_once, "The local disk is not UpToDate, and the peer can't be reached. "
                                  "Restore the connection to start a resync."};
    }
    const std::string_view who = of.first_connection().state == connection::standalone
                                     ? "The connection is StandAlone (run drbdadm connect)"
                                     : "The peer can't be reached";
    if (is_primary(of)) {
        return {
            urgency::soon,
            fmt::format("{}: new writes are on this node alone, and would be missing if it died.",
                        who)};
    }
    return {urgency::soon, fmt::format("{}: this copy receives no writes.", who)};
}

health differing_from(const snapshot& of, std::string_view peers) {
    return {urgency::soon,
            fmt::format(
                "Blocks are out of sync between this node and {}, although the disks are UpToDate. "
                "Run lockstep scrub {} on the Primary; it repairs them or says how to.",
                peers, of.resource)};
}

bool is_synchronous(const snapshot& of) {
    return std::ranges::all_of(of.connections, [](const connection_snapshot& each) {
        return each.net.protocol == options::protocol::c;
    });
}

health asynchronous() {
    return {urgency::none, "Connected: all disks are UpToDate, but without protocol C a peer may "
                           "lack the last writes."};
}

health connected(const snapshot& of) {
    const bool nobody_has_data = any_volume(of, [&of](const volume_snapshot& each) {
        return is_behind(each) && peer_disk(of, each) <= disk::outdated;
    });
    const bool peer_lacks_disk = any_peer_device(of.first_connection(), [](const auto& each) {
        return each.state.peer_disk <= disk::failed;
    });
    if (nobody_has_data && peer_lacks_disk) {
        return {urgency::at_once, "Neither node has current data. The peer's disk may have the "
                                  "last writes: repair it, and run drbdadm attach on the peer."};
    }
    if (nobody_has_data) {
        return {urgency::at_once, "Neither node has current data. For a new pair, run drbdadm "
                                  "primary --force on the node whose data you keep."};
    }
    if (any_volume(of, is_behind)) {
        return {urgency::soon,
                fmt::format("This disk is not in sync yet{}: only the peer has complete data.",
                            progress_of(of.first_connection()))};
    }
    if (peer_lacks_disk) {
        return {urgency::at_once, "Only this node has the data: the peer's disk is missing. Repair "
                                  "it, and run drbdadm attach on the peer."};
    }
    const bool peer_is_behind = any_peer_device(of.first_connection(), [](const auto& each) {
        return each.state.peer_disk != disk::up_to_date;
    });
    if (peer_is_behind) {
        return {
            urgency::soon,
            fmt::format("The peer's disk is not in sync yet{}: only this node has complete data.",
                        progress_of(of.first_connection()))};
    }
    if (any_peer_device(of.first_connection(),
                        [](const auto& each) { return each.out_of_sync_kib != 0; })) {
        return differing_from(of, "the peer");
    }
    if (!is_synchronous(of)) {
        return asynchronous();
    }
    // The engine cannot promise a promotion: a cluster manager may still exclude the peer.
    if (is_primary(of)) {
        return {urgency::none, "In sync: both nodes are UpToDate. If this node failed now, the "
                               "peer would have all its data."};
    }
    return {urgency::none, "In sync: both nodes are UpToDate."};
}

// The peers towards which that holds for some volume: "beta, gamma".
template <class Condition>
std::string peers_where(const snapshot& of, Condition holds) {
    std::string all;
    for (const connection_snapshot& link : of.connections) {
        if (link.peer &&
            any_peer_device(link, [&](const auto& each) { return holds(link, each); })) {
            all += (all.empty() ? "" : ", ") + link.peer->name;
        }
    }
    return all;
}

// A forced promotion would discard the writes of a disk that is only out of reach.
health without_current_data(const snapshot& of) {
    const std::string unseen =
        peers_where(of, [](const connection_snapshot&, const peer_device_snapshot& each) {
            return !each.client && (each.state.connection < connection::connected ||
                                    each.state.peer_disk <= disk::failed);
        });
    return {urgency::at_once,
            "No reachable node has current data. " +
                (unseen.empty() ? "For a new resource, run drbdadm primary --force on the node "
                                  "whose data you keep."
                                : fmt::format("The last writes may be on {}: start the resource "
                                              "there, with its disk and its connections.",
                                              unseen))};
}

std::optional<health> stopped_mesh(const snapshot& of) {
    const auto given_up = [&of](std::string_view why) {
        return peers_where(of, [why](const connection_snapshot& link, const peer_device_snapshot&) {
            return link.gave_up == why;
        });
    };
    if (is_primary(of) && !given_up("superseded").empty()) {
        return health{urgency::at_once,
                      "Other nodes have newer data, so this Primary serves no I/O. Stop its users, "
                      "then run drbdadm secondary --force and drbdadm connect."};
    }
    if (const std::string who = given_up("split-brain"); !who.empty()) {
        return health{urgency::at_once,
                      fmt::format("Split brain: this node and {} wrote while disconnected. Run "
                                  "lockstep divergence to compare the sides and see the repair.",
                                  who)};
    }
    if (any_volume(of, [](const volume_snapshot& each) { return !each.has_quorum; })) {
        const std::string votes = missing_votes_text(status::quorum_outlook_of(of), of.resource);
        return health{urgency::at_once,
                      fmt::format("No quorum: this node serves no I/O until more nodes with "
                                  "attached disks are connected.{}{}",
                                  votes.empty() ? "" : " ", votes)};
    }
    if (of.suspended()) {
        return frozen(of);
    }
    if (any_volume(of, lacks_disk)) {
        return health{
            urgency::at_once,
            fmt::format(
                "Redundancy is reduced: {} is missing here. Repair it, and run drbdadm attach.",
                names_of(of, lacks_disk))};
    }
    if (control::promotion_of(of).score == 0) {
        return without_current_data(of);
    }
    return std::nullopt;
}

// Two Secondaries also mark writes of a third node that are still in flight, so their bits for each
// other alone prove no difference while that node is Primary.
std::string differing_peers(const snapshot& of) {
    const auto is_primary_peer = [](const connection_snapshot&, const peer_device_snapshot& each) {
        return each.state.peer_role == state::role::primary;
    };
    const bool receives_writes = !peers_where(of, is_primary_peer).empty();
    return peers_where(of, [&](const connection_snapshot& link, const peer_device_snapshot& each) {
        return each.out_of_sync_kib != 0 && each.state.peer_disk == disk::up_to_date &&
               (each.has_differences || !receives_writes || is_primary_peer(link, each));
    });
}

health of_mesh(const snapshot& of) {
    if (const auto stopped = stopped_mesh(of)) {
        return *stopped;
    }
    if (const auto quorum = status::quorum_outlook_of(of); !quorum.removed.empty()) {
        return {urgency::soon, "The loss of one more node would end the quorum. " +
                                   missing_votes_text(quorum, of.resource)};
    }
    const std::string away =
        peers_where(of, [](const connection_snapshot&, const peer_device_snapshot& each) {
            return each.state.connection < connection::connected;
        });
    if (!away.empty()) {
        return {urgency::soon,
                fmt::format("Not connected: {}. The loss of one more node may stop the service.",
                            away)};
    }
    if (any_volume(of, is_behind)) {
        std::string progress;
        for (const connection_snapshot& link : of.connections) {
            progress += progress_of(link);
        }
        return {urgency::soon, fmt::format("This disk is not in sync yet{}.", progress)};
    }
    const std::string behind =
        peers_where(of, [](const connection_snapshot&, const peer_device_snapshot& each) {
            return each.state.peer_disk != disk::up_to_date && !each.client;
        });
    if (!behind.empty()) {
        return {urgency::soon,
                fmt::format(
                    "Peers without an UpToDate disk: {}. Run drbdadm status on them for details.",
                    behind)};
    }
    if (const std::string peers = differing_peers(of); !peers.empty()) {
        return differing_from(of, peers);
    }
    if (!is_synchronous(of)) {
        return asynchronous();
    }
    return {urgency::none, "In sync: all nodes are connected, and all disks are UpToDate."};
}

} // namespace

bool is_hung(const volume_snapshot& volume) {
    return volume.state.disk > disk::diskless && volume.disk_silent_ms >= 8000;
}

static health health_of_data(const snapshot& of) {
    if (of.volumes.empty()) {
        return {urgency::at_once, "The resource has no volume. Run drbdadm up."};
    }
    if (!of.keeper_fault.empty()) {
        return {
            urgency::at_once,
            fmt::format("The engine's keeper process {}, so handlers and role changes fail. "
                        "Stop the users of the device, kill lockstep-engine, and run drbdadm up.",
                        of.keeper_fault)};
    }
    if (any_volume(of, is_hung)) {
        return {urgency::at_once,
                fmt::format("I/O hangs on this node, because {} does not answer. If a peer is "
                            "UpToDate, run drbdadm detach --force.",
                            names_of(of, is_hung))};
    }
    const auto is_unreadable = [](const volume_snapshot& each) { return each.disk_unreadable; };
    if (any_volume(of, is_unreadable)) {
        return {
            urgency::at_once,
            fmt::format("Reads of {} fail on this node. See dmesg, and repair or replace the disk.",
                        names_of(of, is_unreadable))};
    }
    if (any_volume(of, is_attaching)) {
        return {urgency::soon,
                fmt::format("This node is attaching {}.", names_of(of, is_attaching))};
    }
    const bool has_write_back =
        std::ranges::any_of(of.connections, [](const auto& each) { return each.net.write_back; });
    if (of.fails_io && has_write_back && of.role == state::role::primary) {
        return {urgency::at_once,
                "All I/O on this Primary fails, and writes that were not flushed may be lost. Stop "
                "its users, then run drbdadm secondary."};
    }
    if (of.is_mesh) {
        return of_mesh(of);
    }
    if (of.first_connection().gave_up == "superseded") {
        return {urgency::at_once,
                "The peer's data is newer, so I/O on this Primary stays suspended. Stop its users, "
                "then run drbdadm secondary and drbdadm connect."};
    }
    if (of.suspended()) {
        return frozen(of);
    }
    if (any_volume(of, lacks_disk)) {
        return without_disk(of);
    }
    const bool is_apart = any_peer_device(of.first_connection(), [](const auto& each) {
        return each.state.connection < connection::connected;
    });
    return is_apart ? apart(of) : connected(of);
}

health health_of(const snapshot& of) {
    health found = health_of_data(of);
    for (const connection_snapshot& link : of.connections) {
        if (!link.security_warning.empty()) {
            found.warning +=
                fmt::format("{}{}{}", found.warning.empty() ? "" : " ",
                            link.peer ? link.peer->name + ": " : "", link.security_warning);
        }
    }
    return found;
}

health health_of_silent_engine() {
    return {urgency::at_once, "Its engine does not answer."};
}

health health_of_dead_engine() {
    return {urgency::at_once, "Its engine has died."};
}

} // namespace lockstep
