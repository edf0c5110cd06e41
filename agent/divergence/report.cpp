#include "agent/divergence/report.hpp"

#include <algorithm>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/config/escape.hpp"
#include "kernel/base/local_time.hpp"

namespace lockstep::divergence {

namespace {

using control::connection_snapshot;
using control::peer_device_snapshot;
using control::snapshot;
using control::volume_snapshot;
using hosts = std::vector<std::string>;

bool is_split(const connection_snapshot& connection) {
    return connection.gave_up == "split-brain";
}

std::string time_text(std::uint64_t unix_time) {
    constexpr std::uint64_t year_9999 = 253'370'764'800;
    return unix_time == 0 || unix_time > year_9999
               ? "an unknown time"
               : fmt::format("{:%F %T %Z}", local_time(static_cast<std::time_t>(unix_time)));
}

std::string size_text(std::uint64_t kib) {
    return kib < 10'240 ? fmt::format("{} KiB", kib) : fmt::format("{} MiB", kib / 1024);
}

std::string changes(const volume_snapshot& volume, const std::string& writer,
                    const std::string& other, std::uint64_t kib, std::uint64_t since) {
    return kib == 0 ? fmt::format("  volume {}: {} has changed nothing without {}", volume.volume,
                                  writer, other)
                    : fmt::format("  volume {}: {} has changed {} without {} since {}",
                                  volume.volume, writer, size_text(kib), other, time_text(since));
}

std::string describe_peer(const snapshot& state, const connection_snapshot& connection,
                          const std::string& own, const std::string& peer) {
    std::string text =
        is_split(connection)
            ? fmt::format("{}: split brain between {} and {}\n", state.resource, own, peer)
            : fmt::format("{}: {} is not connected; a split brain is "
                          "detected only when the nodes connect\n",
                          state.resource, peer);
    for (const volume_snapshot& each : state.volumes) {
        const peer_device_snapshot& device = connection.peer_device(each.volume);
        if (!each.attached) {
            continue;
        }
        text += changes(each, own, peer, device.out_of_sync_kib, device.changed_since) + "\n";
        text += is_split(connection) && device.peer_changed_kib != 0
                    ? fmt::format("{} (as of {})\n",
                                  changes(each, peer, own, device.peer_changed_kib,
                                          device.peer_changed_since),
                                  time_text(device.peer_reported_at))
                    : fmt::format("  volume {}: for the changes of {}, run this command there\n",
                                  each.volume, peer);
    }
    return text;
}

std::string repair(const std::string& resource, const hosts& keep, const hosts& discard) {
    std::string text = fmt::format("\nTo keep the data of {}, stop the service on {}, and run:\n",
                                   fmt::join(keep, " and "), fmt::join(discard, " and "));
    for (const std::string& each : discard) {
        text += fmt::format("  on {0}: drbdadm secondary {1}; drbdadm disconnect {1}; drbdadm "
                            "connect --discard-my-data {1}\n",
                            each, resource);
    }
    for (const std::string& each : keep) {
        text += fmt::format("  on {}: drbdadm adjust {}\n", each, resource);
    }
    return text;
}

std::string warn_of_undo_size(const snapshot& state, const connection_snapshot& connection,
                              const std::string& own) {
    for (const volume_snapshot& each : state.volumes) {
        const peer_device_snapshot& device = connection.peer_device(each.volume);
        if (is_split(connection) &&
            device.out_of_sync_kib + device.peer_changed_kib > each.undo_kib_max) {
            return fmt::format("\nThe repair may overwrite more than the {} that the undo file of "
                               "{} holds. Copy what you need from the losing side first.\n",
                               size_text(each.undo_kib_max), own);
        }
    }
    return {};
}

} // namespace

bool has_split_brain(const snapshot& state) {
    return std::ranges::any_of(state.connections, is_split);
}

std::string describe_divergence(const snapshot& state, const host_names& names) {
    std::string text;
    std::string warning;
    hosts this_side{names.own};
    hosts other_side;
    for (const connection_snapshot& connection : state.connections) {
        const auto& named = connection.peer;
        const std::string& peer = named && !named->name.empty() ? named->name : names.peer;
        if (connection.is_linked()) {
            this_side.push_back(peer);
            continue;
        }
        text += describe_peer(state, connection, names.own, peer);
        if (is_split(connection)) {
            other_side.push_back(peer);
        }
        warning = warning.empty() ? warn_of_undo_size(state, connection, names.own) : warning;
    }
    if (other_side.empty()) {
        return text.empty()
                   ? state.resource + ": all peers are connected, and there is no split brain\n"
                   : text;
    }
    const std::string resource = config::shell_word(state.resource);
    return text + repair(resource, this_side, other_side) +
           repair(resource, other_side, this_side) + warning;
}

std::string describe_undo_file(const snapshot& state, const volume_snapshot& volume,
                               const snapshots::undo_image& image) {
    return fmt::format(
        "\nA repair at {} discarded this node's changes to volume {}; {} holds {}.\n"
        "{}:\n  lockstep divergence {} --volume {} {}--mount /mnt\nRemove the file when you no "
        "longer need it.\n",
        time_text(image.header().unix_time), volume.volume, volume.undo_file,
        size_text(image.saved_blocks() * 4),
        image.is_complete() ? "To see the discarded side"
                            : "Blocks may have been overwritten without a copy since. To see the "
                              "saved blocks among the current ones",
        config::shell_word(state.resource), volume.volume, image.is_complete() ? "" : "--partial ");
}

} // namespace lockstep::divergence
