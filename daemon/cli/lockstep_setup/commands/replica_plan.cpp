#include "daemon/cli/lockstep_setup/commands/replica_plan.hpp"

#include <algorithm>
#include <random>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/lockstep_setup/actions/service_files.hpp"

namespace lockstep::daemon {

constexpr std::uint64_t mebibyte = std::uint64_t{1} << 20U;

std::uint64_t new_device_uuid() {
    std::random_device random;
    return (std::uint64_t{random()} << 32U | random()) | 1U;
}

bool uses_tls(const config::resource& it) {
    return config::has_tls(it.net_options) ||
           std::ranges::any_of(it.connections, config::has_tls, &config::connection::net_options);
}

result<std::uint64_t> disk_growth::require_bytes(const std::string& node, const replica_disk& disk,
                                                 const disk_state& state, std::uint64_t bytes) {
    if (bytes <= state.bytes) {
        return state.bytes;
    }
    const std::string where = fmt::format("{} on {}", disk.disk, node);
    if (state.extent_bytes == 0) {
        return fail(fmt::format("it needs {} MiB more, and is no logical volume",
                                (bytes - state.bytes + mebibyte - 1) / mebibyte),
                    where, "enlarge it, without drbdadm resize, and repeat the command");
    }
    bytes = (bytes + state.extent_bytes - 1) / state.extent_bytes * state.extent_bytes;
    if (const std::uint64_t taken = taken_[{node, state.group}] += bytes - state.bytes;
        taken > state.free_bytes) {
        return fail(fmt::format("it needs {} MiB more, but the volume group {} has {} MiB free",
                                taken / mebibyte, state.group, state.free_bytes / mebibyte),
                    where, "add a disk by vgextend");
    }
    wanted_.bytes[node][disk.disk] = bytes;
    return bytes;
}

result<std::uint64_t> disk_growth::require_room(const std::string& node, const replica_disk& disk,
                                                const disk_state& state, std::uint64_t device_bytes,
                                                unsigned slots) {
    std::uint64_t bytes = state.bytes;
    // The bitmaps of 31 peers take a thousandth of the disk.
    for (const std::uint64_t limit =
             std::max(bytes, device_bytes + device_bytes / 500) + 8 * mebibyte;
         usable_bytes(disk, state, bytes, slots) < device_bytes;) {
        bytes = std::max(bytes + mebibyte, device_bytes);
        if (bytes > limit) {
            return fail(
                fmt::format("it has no room for the bitmaps of {} peers", std::max(slots, 1U)),
                fmt::format("{} on {}", disk.meta_disk, node),
                "enlarge it, and repeat the command");
        }
    }
    return require_bytes(node, disk, state, bytes).map([&](std::uint64_t then) {
        return usable_bytes(disk, state, then, slots);
    });
}

result<> disk_growth::try_on_nodes(const cluster_link& link,
                                   std::vector<std::string>& notes) const {
    if (is_empty()) {
        return {};
    }
    return link.ask(try_enlargement{wanted_}, action().nodes).map([&notes](const auto& all) {
        for (const auto& [node, warnings] : all) {
            for (const std::string& each : warnings) {
                notes.push_back(fmt::format("Warning: on {}, {}.", node, each));
            }
        }
    });
}

change::action disk_growth::action() const {
    node_list nodes;
    std::vector<std::string> parts;
    for (const auto& [node, disks] : wanted_.bytes) {
        nodes.push_back(node);
        for (const auto& [path, bytes] : disks) {
            parts.push_back(fmt::format("{} on {} to {} MiB", path, node, bytes / mebibyte));
        }
    }
    return on_nodes(nodes, fmt::format("Enlarge {}", fmt::join(parts, ", ")), wanted_);
}

result<disk_states> read_new_disks(const cluster_link& link, const disks_by_node& disks,
                                   bool overwrites) {
    auto all = disks.empty() ? disk_states{} : link.ask(read_disks{disks, true}, nodes_in(disks));
    for (const auto& [node, states] : all.value_or(disk_states{})) {
        for (std::size_t at = 0; at < states.size() && !overwrites; ++at) {
            if (!states[at].content.empty()) {
                return fail(
                    fmt::format("it holds {}, which would be overwritten", states[at].content),
                    fmt::format("{} on {}", disks.at(node).at(at).disk, node),
                    "if nobody needs that, add --overwrite");
            }
        }
    }
    return all;
}

result<change::step> plan_service_copy(const cluster_link& link, const std::string& resource,
                                       const std::string& model, const node_list& nodes,
                                       std::vector<std::string>& notes) {
    if (nodes.empty()) {
        return change::step{};
    }
    auto task = link.ask_one(read_service{resource}, model);
    if (!task) {
        return tl::unexpected(task.error());
    }
    task->nodes = nodes;
    node_list asked = nodes;
    asked.push_back(model);
    return link.ask(survey_node{*task}, asked).and_then([&](task_outcomes all) {
        all.at(model).problems.clear();
        for (const std::string& each : differences_from(model, all)) {
            notes.push_back("Warning: " + each + ".");
        }
        for (const std::string& node : nodes) {
            if (const auto& active = all.at(node).earlier.active; !active.empty()) {
                notes.push_back(fmt::format("{} runs on {}, and will be stopped there.",
                                            fmt::join(active, ", "), node));
            }
        }
        return problems_in(all).map([&] {
            return preparing_step(
                fmt::format("Give {} the files and units of {}", fmt::join(nodes, ", "), resource),
                *task, all);
        });
    });
}

} // namespace lockstep::daemon
