#include "kernel/engine_recovery.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <filesystem>
#include <thread>

#include <fmt/format.h>

#include "kernel/base/owned_fd.hpp"
#include "kernel/base/program.hpp"
#include "kernel/control/protocol/reply.hpp"
#include "kernel/options/table.hpp"
#include "kernel/options/version_9.hpp"

namespace lockstep::engine {

namespace {

constexpr std::chrono::seconds disk_is_free_within{30};
// An older engine would restore a mesh as a pair. It cannot parse a note with this prefix.
constexpr std::string_view mesh_note_prefix = "mesh ";

// A request holds the file that it was made by, and that holds the disk.
result<> wait_until_free(const std::string& disk) {
    const auto deadline = std::chrono::steady_clock::now() + disk_is_free_within;
    while (!owned_fd(::open(disk.c_str(), O_RDONLY | O_EXCL | O_CLOEXEC)).valid()) {
        if (errno != EBUSY || std::chrono::steady_clock::now() >= deadline) {
            return fail_errno(errno, "cannot open the disk", disk);
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
    }
    return {};
}

// Without these variables drbdmeta would ask this very engine whether the minor is attached.
result<> run_drbdmeta(const std::vector<std::string>& words, const std::string& minor) {
    return run_and_collect({.words = words,
                            .environment = environment_with({"LOCKSTEP_DETACHED_MINOR=" + minor,
                                                             "LOCKSTEP_VERSION_AS_FOUND=yes"})})
        .and_then([&words](program_output ended) -> result<> {
            if (ended.exit_code == 0) {
                return {};
            }
            std::ranges::replace(ended.text, '\n', ' ');
            return fail("has failed: " + ended.text, words.front());
        });
}

template <class Options>
std::vector<control::option_setting> settings_of(const Options& from) {
    std::vector<control::option_setting> all;
    for (const options::setting& each : options::changed(from)) {
        all.push_back({std::string(each.row->name), each.text});
    }
    return all;
}

// All but the options of its volumes, which need these.
std::vector<control::request> requests_for_nodes(const control::snapshot& before) {
    control::request made;
    made.what = control::command::set_node_id;
    made.node_id = before.numbered->node_id;
    made.settings = before.numbered->settings;
    made.as_mesh = before.is_mesh;
    made.is_drbd_9_mode = before.is_mesh && before.is_drbd_9_mode; // a pair must stay one
    std::vector<control::request> all = {made};
    for (const control::connection_snapshot& connection : before.connections) {
        const auto& peer = connection.peer;
        if (!peer) {
            continue;
        }
        made.what = control::command::new_peer;
        made.peer_node_id = peer->node_id;
        made.settings = peer->settings;
        all.push_back(made);
        for (const control::network_path& path : peer->paths) {
            made.what = control::command::new_path;
            made.local_address = path.local_address;
            made.peer_address = path.peer_address;
            all.push_back(made);
        }
    }
    return all;
}

control::request request_for_peer(const control::connection_snapshot& before) {
    control::request made;
    if (const auto& peer = before.peer) {
        made.what = control::command::connect_peer;
        made.peer_node_id = peer->node_id;
        return made;
    }
    made.what = control::command::connect;
    made.local_address = before.local_address;
    made.peer_address = before.peer_address;
    made.settings = settings_of(before.net);
    return made;
}

replica::recovery_facts facts_towards(const control::snapshot& before,
                                      const control::connection_snapshot& connection) {
    replica::recovery_facts facts;
    facts.link = connection.link;
    facts.is_auto_promoted = before.is_auto_promoted;
    facts.parted = connection.gave_up == "yes"           ? replica::parting::refused
                   : connection.gave_up == "split-brain" ? replica::parting::split_brain
                                                         : replica::parting::by_command;
    for (const control::volume_snapshot& each : before.volumes) {
        const auto number = static_cast<replica::volume_number>(each.volume);
        facts.states[number] = {each.state, connection.peer_device(each.volume).state};
        facts.volumes[number] = {each.current_uuid, each.has_quorum};
    }
    return facts;
}

} // namespace

std::string recovery_note(const control::snapshot& now) {
    control::reply status;
    status.state = now;
    return std::string(now.is_mesh ? mesh_note_prefix : "") + control::encode(status);
}

result<control::snapshot> read_recovery_note(const std::string& text) {
    auto message = control::decode_server_message(
        text.substr(text.starts_with(mesh_note_prefix) ? mesh_note_prefix.size() : 0));
    auto* const status = message ? std::get_if<control::reply>(&*message) : nullptr;
    if (status == nullptr || !status->state) {
        return fail("the handover state of the previous engine can't be read");
    }
    return std::move(*status->state);
}

std::string obstacle_of_volumes(const control::snapshot& now) {
    for (const control::volume_snapshot& each : now.volumes) {
        if (!each.device_outlives_engine) {
            return fmt::format("the device of volume {} does not outlive the engine", each.volume);
        }
        // Nothing would tell when the last write of a dead engine has ended there.
        if (each.meta_index != "internal" && each.meta_index != "flexible") {
            return fmt::format("the metadata of volume {} share their disk", each.volume);
        }
    }
    return {};
}

result<> prepare_disks(const control::snapshot& before, const std::string& drbdmeta) {
    for (const control::volume_snapshot& each : before.volumes) {
        const bool is_internal = each.meta_index == "internal";
        const std::string minor = std::to_string(each.minor);
        std::vector<std::string> words{drbdmeta,
                                       minor,
                                       before.is_mesh ? "v09" : "v08",
                                       each.meta_device,
                                       is_internal ? "internal" : "flex-external",
                                       "apply-al"};
        if (std::error_code ignored; std::filesystem::is_regular_file(each.meta_device, ignored)) {
            words.insert(words.begin() + 1, "--force"); // of an engine with --files
        }
        auto prepared = wait_until_free(each.backing_device)
                            .and_then([&] { return wait_until_free(each.meta_device); })
                            .and_then([&] { return run_drbdmeta(words, minor); });
        if (!prepared) {
            return prepared;
        }
    }
    return {};
}

std::vector<control::request> requests_for_volumes(const control::snapshot& before) {
    std::vector<control::request> all;
    if (before.numbered) {
        all = requests_for_nodes(before);
    }
    for (const control::volume_snapshot& each : before.volumes) {
        control::request made;
        made.what = control::command::new_minor;
        made.minor = each.minor;
        made.volume = each.volume;
        all.emplace_back(made).discard_granularity_bytes = each.discard_granularity_bytes;
        for (const control::connection_snapshot& connection : before.connections) {
            if (const auto& peer = connection.peer;
                peer && peer->volume_settings.contains(each.volume)) {
                control::request& rates = all.emplace_back(made);
                rates.what = control::command::peer_device_options;
                rates.peer_node_id = peer->node_id;
                rates.settings = peer->volume_settings.at(each.volume);
            }
        }
        made.what = control::command::attach;
        made.backing_device = each.backing_device;
        made.meta_device = each.meta_device;
        made.meta_index = each.meta_index;
        made.settings = settings_of(each.disk);
        // A resync rate here would replace the rates of all peers.
        std::erase_if(made.settings, [&before](const control::option_setting& one) {
            return before.is_mesh && options::find(options::object::disk, one.name) == nullptr;
        });
        all.push_back(made);
    }
    return all;
}

std::vector<control::request> requests_for_peers(const control::snapshot& before) {
    std::vector<control::request> all;
    for (const control::connection_snapshot& each : before.connections) {
        if (each.has_net) {
            all.push_back(request_for_peer(each));
        }
    }
    return all;
}

replica::per_peer<replica::recovery_facts> facts_of(const control::snapshot& before) {
    replica::per_peer<replica::recovery_facts> all{
        {facts_towards(before, before.first_connection())}};
    for (std::size_t at = 1; at < before.connections.size(); ++at) {
        all.values.push_back(facts_towards(before, before.connections[at]));
    }
    return all;
}

} // namespace lockstep::engine
