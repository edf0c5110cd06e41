#include "daemon/cli/lockstep_setup/actions/replica_actions.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/resource_actions.hpp"
#include "daemon/cli/lockstep_setup/transaction/driver.hpp"

namespace lockstep::daemon {

namespace {

// A node may reboot meanwhile, and a large disk needs a while for one per cent.
constexpr std::chrono::seconds replica_awaited_for{300};

using purpose = await_replicas::purpose;

std::string missing_replica(const status::cluster_status& cluster, const std::string& resource,
                            const std::string& node, bool is_new) {
    const bool needs_record = !is_new || online_voters(cluster).size() == cluster.voters.size();
    const auto* const known = cluster.find(resource);
    for (const auto& each : known != nullptr ? known->replicas : decltype(known->replicas){}) {
        if (each.node == node && each.resync_percent) {
            return fmt::format("the sync of {} on {} ({} %)", resource, node, *each.resync_percent);
        }
        if (each.node == node && each.connected &&
            (known->recorded && needs_record ? each.current : each.is_up_to_date)) {
            return {};
        }
    }
    return fmt::format("{} to be connected and in sync on {}", resource, node);
}

bool is_resyncing(const status::cluster_status& cluster, const std::string& resource) {
    const auto* const known = cluster.find(resource);
    return known != nullptr && std::ranges::any_of(known->replicas, [](const auto& each) {
               return each.resync_percent && each.connected;
           });
}

// The daemons report a moment late, so the engines have the last word.
result<> await_sync(driver& with, const std::string& resource, const node_list& nodes,
                    std::chrono::seconds limit, purpose kind = purpose::required) {
    const auto pending = [&](const status::cluster_status& cluster) -> result<std::string> {
        for (const std::string& each : kind == purpose::last_step ? nodes : node_list{}) {
            if (!online_voters(cluster).contains(each)) {
                with.warn(fmt::format("{} went offline; the sync of {} ends after its return", each,
                                      resource));
                return std::string();
            }
        }
        for (const std::string& each : nodes) {
            if (std::string missing =
                    missing_replica(cluster, resource, each, kind == purpose::new_replicas);
                !missing.empty()) {
                return missing;
            }
        }
        const auto engines = with.link().ask(read_engine{resource}, nodes);
        return engines && std::ranges::all_of(
                              *engines, [](const auto& each) { return each.second.is_up_to_date; })
                   ? ""
                   : "the engines of " + resource;
    };
    return with.await(limit, pending);
}

result<> on_primary(driver& with, const std::string& resource, const char* command) {
    return with.cluster().and_then([&](const status::cluster_status& cluster) {
        const std::string primary = primary_of(cluster, resource);
        return primary.empty()
                   ? result<>{}
                   : with.link().order(run_commands{{{"drbdadm", command, resource}}}, {primary});
    });
}

} // namespace

result<> await_replicas::run(driver& with) const {
    for (;;) {
        const auto began = std::chrono::steady_clock::now();
        result<> done = await_sync(with, resource, nodes, replica_awaited_for, kind);
        if (done || done.error().code == change::code_lost ||
            std::chrono::steady_clock::now() - began < replica_awaited_for) {
            return done;
        }
        if (const auto cluster = with.cluster(); !cluster || !is_resyncing(*cluster, resource)) {
            done.error().code =
                kind == purpose::patient || kind == purpose::last_step ? change::code_not_yet : 0;
            return done;
        }
    }
}

// A failover may have brought the service back, and a node may be lost during the move.
result<> await_remaining::run(driver& with) const {
    const await_replicas in_sync{resource, nodes, purpose::patient};
    return in_sync.run(with)
        .and_then([&] {
            return move_primary{resource, nodes}.run(with).map_error([](error why) {
                why.code = why.code == 0 ? change::code_not_yet : why.code;
                return why;
            });
        })
        .and_then([&] { return in_sync.run(with); });
}

result<> check_earlier_copy::run(driver& with) const {
    return with.cluster().and_then([this](const status::cluster_status& cluster) -> result<> {
        node_list holders;
        const auto* const known = cluster.find(resource);
        for (const auto& each : known != nullptr ? known->replicas : decltype(known->replicas){}) {
            if (each.is_up_to_date && std::ranges::count(added, each.node) == 0) {
                return {};
            }
            if (each.is_up_to_date) {
                holders.push_back(each.node);
            }
        }
        return holders.empty()
                   ? result<>{}
                   : fail(fmt::format("the only current copy of {} is on the new disk of {}",
                                      resource, fmt::join(holders, " and ")),
                          {},
                          "bring an earlier replica back, or keep it by lockstep change --abandon",
                          change::code_not_yet);
    });
}

result<> convert_metadata::run(driver& with) const {
    node_list all;
    node_list others;
    for (const auto& [each, its] : disks) {
        all.push_back(each);
        if (each != node) {
            others.push_back(each);
        }
    }
    // An interrupted conversion may have left the engine down.
    if (const auto engine = with.link().ask_one(read_engine{resource}, node);
        engine && !engine->is_up) {
        (void)with.link().order(start_replica{resource}, {node}); // the wait below would fail
    }
    if (slots == 0) {
        return on_primary(with, resource, "resume-io");
    }
    const auto states = with.link().ask_one(read_disks{disks}, node);
    if (!states) {
        return tl::unexpected(states.error());
    }
    result<> done;
    if (std::ranges::any_of(*states, [this](const disk_state& it) { return it.slots < slots; })) {
        done = await_sync(with, resource, all, replica_awaited_for)
                   .and_then([&] {
                       return move_primary{resource, others}.run(with);
                   })
                   .and_then([&] { return await_sync(with, resource, all, replica_awaited_for); })
                   .and_then([&] { return on_primary(with, resource, "suspend-io"); })
                   .and_then([&] {
                       return with.link().order(add_bitmap_slots{resource, slots}, {node});
                   });
    }
    done = done.and_then([&] { return await_sync(with, resource, all, std::chrono::seconds(20)); });
    const result<> resumed = on_primary(with, resource, "resume-io");
    return done ? resumed : done;
}

result<> become_mesh::run(driver& with) const {
    const result<> done =
        edit.is_inverse
            ? on_primary(with, resource, "resume-io").and_then([&] { return edit.run(with); })
            : await_sync(with, resource, nodes, replica_awaited_for)
                  .and_then([&] { return on_primary(with, resource, "suspend-io"); })
                  .and_then([&] { return edit.run(with); })
                  .and_then(
                      [&] { return await_sync(with, resource, nodes, std::chrono::seconds(20)); });
    const result<> resumed = on_primary(with, resource, "resume-io");
    return done ? resumed : done;
}

// A node that has restarted since its disk was enlarged may have caused the growth already.
result<> grow_device::run(driver& with) const {
    const auto has_grown = [this](const read_engine::answer& engine) {
        return std::ranges::equal(engine.device_bytes, device_bytes, std::greater_equal());
    };
    bool is_ordered = false;
    const auto pending = [&](const status::cluster_status& cluster) -> result<std::string> {
        const std::string primary = primary_of(cluster, resource);
        const std::string asked = primary.empty() ? nodes.at(0) : primary;
        const auto engine = with.link().ask_one(read_engine{resource}, asked);
        if (engine && !has_grown(*engine) && !std::exchange(is_ordered, true)) {
            const std::string leader = std::ranges::count(nodes, asked) != 0 ? asked : nodes.at(0);
            return await_replicas{resource, nodes, purpose::patient}
                .run(with)
                .and_then([&] {
                    return with.link().order(run_commands{{{"drbdadm", "resize", resource}}},
                                             {leader});
                })
                .map([] { return std::string("the new size"); });
        }
        if (!engine || !has_grown(*engine)) {
            return "the new size";
        }
        if (has_file_system && engine->file_systems.empty()) {
            return "the file system to be mounted";
        }
        return with.link().order(grow_file_systems{resource}, {asked}).map([] {
            return std::string();
        });
    };
    return with.await(replica_awaited_for, pending);
}

} // namespace lockstep::daemon
