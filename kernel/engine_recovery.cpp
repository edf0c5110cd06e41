#include "kernel/engine_recovery.hpp"

#include <fcntl.h>

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <thread>

#include <fmt/format.h>

#include "kernel/base/owned_fd.hpp"
#include "kernel/control/protocol/reply.hpp"
#include "kernel/host/run_program.hpp"
#include "kernel/options/table.hpp"

namespace lockstep::engine {

namespace {

constexpr std::chrono::seconds disk_is_free_within{30};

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

template <class Options>
std::vector<control::option_setting> settings_of(const Options& from) {
    std::vector<control::option_setting> all;
    for (const options::setting& each : options::changed(from)) {
        all.push_back({std::string(each.row->name), each.text});
    }
    return all;
}

// All but the options of its volumes, which need these.
std::vector<control::request> requests_for_nodes(const control::numbered_node& before) {
    control::request made;
    made.what = control::command::set_node_id;
    made.node_id = before.node_id;
    made.settings = before.settings;
    std::vector<control::request> all = {made};
    if (!before.peer) {
        return all;
    }
    made.what = control::command::new_peer;
    made.peer_node_id = before.peer->node_id;
    made.settings = before.peer->settings;
    all.push_back(made);
    if (!before.peer->local_address.empty()) {
        made.what = control::command::new_path;
        made.local_address = before.peer->local_address;
        made.peer_address = before.peer->peer_address;
        all.push_back(made);
    }
    return all;
}

} // namespace

std::string recovery_note(const control::snapshot& now) {
    control::reply status;
    status.state = now;
    return control::encode(status);
}

result<control::snapshot> read_recovery_note(const std::string& text) {
    auto message = control::decode_server_message(text);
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
        std::vector<std::string> words{
            drbdmeta,  minor, "v08", each.meta_device, is_internal ? "internal" : "flex-external",
            "apply-al"};
        if (std::error_code ignored; std::filesystem::is_regular_file(each.meta_device, ignored)) {
            words.insert(words.begin() + 1, "--force"); // of an engine with --files
        }
        // drbdmeta would ask this very engine whether the minor is attached.
        const auto apply_log = [&] {
            return host::run_program(
                words, {"LOCKSTEP_DETACHED_MINOR=" + minor, "LOCKSTEP_VERSION_AS_FOUND=yes"});
        };
        auto prepared = wait_until_free(each.backing_device)
                            .and_then([&] { return wait_until_free(each.meta_device); })
                            .and_then(apply_log);
        if (!prepared) {
            return prepared;
        }
    }
    return {};
}

std::vector<control::request> requests_for_volumes(const control::snapshot& before) {
    std::vector<control::request> all;
    if (before.numbered) {
        all = requests_for_nodes(*before.numbered);
    }
    const control::numbered_peer* peer = before.named_peer();
    for (const control::volume_snapshot& each : before.volumes) {
        control::request made;
        made.what = control::command::new_minor;
        made.minor = each.minor;
        made.volume = each.volume;
        all.push_back(made);
        if (peer != nullptr && peer->volume_settings.contains(each.volume)) {
            made.what = control::command::peer_device_options;
            made.settings = peer->volume_settings.at(each.volume);
            all.push_back(made);
        }
        made.what = control::command::attach;
        made.backing_device = each.backing_device;
        made.meta_device = each.meta_device;
        made.meta_index = each.meta_index;
        made.settings = settings_of(each.disk);
        all.push_back(made);
    }
    return all;
}

control::request request_for_peer(const control::snapshot& before) {
    control::request made;
    if (before.numbered) {
        made.what = control::command::connect_peer;
        return made;
    }
    made.what = control::command::connect;
    made.local_address = before.local_address;
    made.peer_address = before.peer_address;
    made.settings = settings_of(before.net);
    return made;
}

replica::per_peer<replica::recovery_facts> facts_of(const control::snapshot& before) {
    replica::recovery_facts facts;
    facts.link = before.link;
    facts.parted = before.gave_up == "yes"           ? replica::parting::refused
                   : before.gave_up == "split-brain" ? replica::parting::split_brain
                                                     : replica::parting::by_command;
    for (const control::volume_snapshot& each : before.volumes) {
        facts.states[static_cast<replica::volume_number>(each.volume)] = each.state;
    }
    return {{facts}};
}

} // namespace lockstep::engine
