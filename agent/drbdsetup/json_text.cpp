#include "agent/drbdsetup/json_text.hpp"

#include <algorithm>
#include <cmath>
#include <functional>

#include <nlohmann/json.hpp>

#include "agent/drbdsetup/address.hpp"
#include "agent/drbdsetup/settings_of_9.hpp"
#include "kernel/control/protocol/state_words.hpp"
#include "kernel/options/table.hpp"

namespace lockstep::drbdsetup {

namespace {

using json = nlohmann::ordered_json;

double two_decimals(double value) {
    return std::round(value * 100.0) / 100.0;
}

double percent(std::uint64_t part, std::uint64_t whole) {
    if (whole == 0) {
        return 0.0;
    }
    return two_decimals(100.0 * static_cast<double>(part) / static_cast<double>(whole));
}

json device_json(const control::volume_snapshot& from) {
    return {{"volume", from.volume},
            {"minor", from.minor},
            {"disk-state", state::name(from.state.disk)},
            {"client", from.client},
            // Not known counts as no, as in the original.
            {"open", from.open_is_known && from.open},
            {"quorum", from.has_quorum},
            {"size", from.size_sectors / 2},
            {"read", from.read_kib},
            {"written", from.written_kib},
            {"al-writes", from.al_writes},
            {"bm-writes", from.bm_writes},
            {"upper-pending", from.upper_pending},
            {"lower-pending", from.lower_pending}};
}

void add_progress(json& object, const control::peer_device_snapshot& from) {
    const control::progress_snapshot& progress = from.progress;
    const std::uint64_t done =
        progress.total_bits - std::min(progress.left_bits, progress.total_bits);
    object["rs-total"] = progress.total_bits * 8;
    object["want"] = two_decimals(static_cast<double>(progress.want_kib) / 1024.0);
    object["db1/dt1 [MiB/s]"] = two_decimals(static_cast<double>(progress.speed_kib) / 1024.0);
    if (progress.seconds_left != ~std::uint64_t{0}) {
        object["estimated-seconds-to-finish"] = progress.seconds_left;
    }
    object["db/dt [MiB/s]"] = two_decimals(static_cast<double>(progress.average_kib) / 1024.0);
    object["percent-resync-done"] = percent(done, progress.total_bits);
}

json peer_device_json(const control::peer_device_snapshot& from, std::uint64_t size_kib) {
    const bool verify = state::is_verify(from.state.connection);
    json object = {{"volume", from.volume},
                   {"replication-state", control::replication_word(from.state.connection)},
                   {"peer-disk-state", state::name(from.state.peer_disk)},
                   {"peer-client", from.client},
                   {"resync-suspended", control::resync_suspended_words(from)},
                   {"received", from.received_kib},
                   {"sent", from.sent_kib},
                   {"out-of-sync", from.out_of_sync_kib},
                   {"pending", from.pending},
                   {"unacked", from.unacked},
                   {"has-sync-details", from.progress.running},
                   {"has-online-verify-details", from.progress.running && verify},
                   {"percent-in-sync",
                    percent(size_kib - std::min(from.out_of_sync_kib, size_kib), size_kib)}};
    if (from.progress.running) {
        add_progress(object, from);
    }
    return object;
}

json address_json(const std::string& normal) {
    const std::size_t family_end = normal.find(':');
    const std::size_t port = normal.rfind(':');
    if (family_end == std::string::npos || port <= family_end) {
        return {{"address", normal}};
    }
    std::string host = normal.substr(family_end + 1, port - family_end - 1);
    if (host.size() > 2 && host.front() == '[') {
        host = host.substr(1, host.size() - 2);
    }
    return {{"address", host},
            {"port", std::strtoul(normal.c_str() + port + 1, nullptr, 10)},
            {"family", normal.substr(0, family_end)}};
}

json paths_json(const control::connection_snapshot& from) {
    json all = json::array();
    const auto add = [&all](const auto& path, bool is_established) {
        all.push_back({{"this_host", address_json(path.local_address)},
                       {"remote_host", address_json(path.peer_address)},
                       {"established", is_established}});
    };
    if (const auto& named = from.peer) {
        for (const control::network_path& each : named->paths) {
            add(each, control::is_established(from, each));
        }
    } else if (!from.local_address.empty()) {
        add(from, from.is_linked());
    }
    return all;
}

json connection_json(const control::snapshot& whole, const control::connection_snapshot& from) {
    const control::in_flight sectors = control::in_flight_of(from);
    const auto& named = from.peer;
    json peer_devices = json::array();
    for (const control::volume_snapshot& volume : whole.volumes) {
        const control::peer_device_snapshot& device = from.peer_device(volume.volume);
        peer_devices.push_back(peer_device_json(device, volume.size_sectors / 2));
        if (from.net.protocol != options::protocol::c) {
            peer_devices.back()["lag-bytes"] = device.lag_bytes;
            peer_devices.back()["lag-seconds"] = static_cast<double>(device.lag_ms) / 1000;
        }
    }
    json all = {{"peer-node-id", named ? named->node_id : 0},
                {"name", named ? named->name : "peer"},
                {"connection-state", control::connection_word(from.state)},
                {"congested", from.is_congested()},
                {"peer-role", state::name(from.peer_role)},
                {"tls", from.is_encrypted},
                {"ap-in-flight", sectors.application},
                {"rs-in-flight", sectors.resync},
                {"read-lease", from.read_lease_ms},
                {"peer-read-lease", from.peer_read_lease_ms},
                {"paths", paths_json(from)},
                {"peer_devices", peer_devices}};
    if (from.net.protocol == options::protocol::a) {
        all["copy"] = state::name(whole.copy.state);
        all["copy-since"] = whole.copy.since;
        all["peer-copy"] = state::name(from.peer_copy.state);
        all["peer-copy-since"] = from.peer_copy.since;
    }
    if (from.awaits_discard) {
        all["awaits-discard"] = true;
    }
    if (!from.security_warning.empty()) {
        all["security-warning"] = from.security_warning;
    }
    if (!from.link_waits_for.empty()) {
        all["waiting-for"] = from.link_waits_for;
    }
    return all;
}

json resource_json(const control::snapshot& from) {
    json devices = json::array();
    for (const control::volume_snapshot& volume : from.volumes) {
        devices.push_back(device_json(volume));
        if (!volume.waiting_for.empty()) {
            devices.back()["waiting-for"] = volume.waiting_for;
        }
    }
    json connections = json::array();
    for (const control::connection_snapshot& each : from.connections) {
        if (each.has_peer()) {
            connections.push_back(connection_json(from, each));
        }
    }
    const char ordering = from.volumes.empty() ? 'f' : from.volumes.front().write_ordering;
    return {{"name", from.resource},
            {"node-id", from.numbered ? static_cast<int>(from.numbered->node_id) : -1},
            {"role", state::name(from.role)},
            {"suspended", from.suspended()},
            {"suspended-user", from.suspended_user},
            {"suspended-no-data", from.suspended_no_data},
            {"suspended-fencing", from.suspended_fencing},
            {"suspended-quorum", from.suspended_quorum},
            {"force-io-failures", from.fails_io},
            {"write-ordering", control::write_ordering_word(ordering)},
            {"devices", devices},
            {"connections", connections}};
}

template <class Options>
json options_json(const Options& from) {
    json object = json::object();
    for (const options::setting& entry : options::settings(from)) {
        const std::string key(entry.row->name);
        if (entry.row->kind == options::kind::boolean) {
            object[key] = entry.text == "yes";
        } else {
            const bool plain = entry.row->kind == options::kind::number &&
                               entry.text.find_first_not_of("-0123456789") == std::string::npos;
            object[key] =
                plain ? json(std::strtoll(entry.text.c_str(), nullptr, 10)) : json(entry.text);
        }
    }
    return object;
}

json shown_volume(const control::volume_snapshot& from) {
    json object = {{"volume_nr", from.volume}, {"device_minor", from.minor}};
    if (!from.backing_device.empty()) {
        const bool internal = from.meta_index == "internal";
        object["backing-disk"] = from.backing_device;
        object["meta-disk"] = internal ? std::string("internal") : from.meta_device;
        if (!internal && from.meta_index != "flexible") {
            object["meta-disk-index"] = std::strtol(from.meta_index.c_str(), nullptr, 10);
        }
        object["disk"] = options_json(from.disk);
    }
    return object;
}

// What programs for DRBD 9 look for before they promote anything: drbd-reactor ignores a resource
// without one of them.
json shown_resource_options(const control::snapshot& from) {
    json object = options_json(from.options);
    object["auto-promote"] = from.options.auto_promote;
    object["quorum"] = "off";
    object["on-no-quorum"] = "suspend-io";
    object["on-suspended-primary-outdated"] = "disconnect";
    return object;
}

// Likewise fencing, which belongs to the connection there: as weak as that of the weakest volume.
json shown_net(const control::snapshot& from) {
    json object = options_json(from.first_connection().net);
    const auto weakest = std::min_element(
        from.volumes.begin(), from.volumes.end(),
        [](const auto& a, const auto& b) { return a.disk.fencing < b.disk.fencing; });
    if (weakest != from.volumes.end()) {
        object["fencing"] = options_json(weakest->disk)["fencing"];
    }
    return object;
}

json shown_resource(const control::snapshot& from) {
    json volumes = json::array();
    for (const control::volume_snapshot& volume : from.volumes) {
        volumes.push_back(shown_volume(volume));
    }
    json object = {{"resource", from.resource},
                   {"options", shown_resource_options(from)},
                   {"_this_host", {{"volumes", volumes}}},
                   {"connections", json::array()}};
    if (const control::connection_snapshot& only = from.first_connection(); only.has_net) {
        json path = {{"_this_host", address_json(only.local_address)},
                     {"_remote_host", address_json(only.peer_address)}};
        object["connections"].push_back({{"paths", json::array({path})},
                                         {"_cstate", control::connection_word(only.state)},
                                         {"net", shown_net(from)}});
    }
    return object;
}

// In DRBD 9 all but booleans are texts, and nothing empty is there.
void put_options(json& into, const char* key, const shown_settings& entries) {
    into.erase(key);
    for (const options::setting& entry : entries) {
        into[key][std::string(entry.row->name)] = entry.row->kind == options::kind::boolean
                                                      ? json(entry.text == "yes")
                                                      : json(entry.text);
    }
}

json shown_connection(const control::connection_snapshot& from, bool with_defaults) {
    const control::numbered_peer& peer = *from.peer;
    json object = json::object();
    for (const control::network_path& each : peer.paths) {
        json& shown = peer.paths.size() == 1 ? object["path"] : object["paths"].emplace_back();
        shown = {{"_this_host", shown_address(each.local_address)},
                 {"_remote_host", shown_address(each.peer_address)}};
    }
    if (!from.has_net) {
        object["_is_standalone"] = true;
    }
    put_options(object, "net",
                settings_of_9(options::object::connection, peer.settings, with_defaults));
    for (const control::peer_device_snapshot& volume : from.peer_devices) {
        if (const auto entries = settings_of_9(peer, volume.volume, with_defaults);
            !entries.empty()) {
            put_options(object["volumes"].emplace_back(json{{"volume_nr", volume.volume}}), "disk",
                        entries);
        }
    }
    object["_peer_node_id"] = peer.node_id;
    return object;
}

json shown_numbered(const control::snapshot& from, bool with_defaults) {
    const control::numbered_node& node = *from.numbered;
    json object = {{"resource", from.resource}};
    put_options(object, "options",
                settings_of_9(options::object::resource, node.settings, with_defaults));
    object["_this_host"]["node-id"] = node.node_id;
    for (const control::volume_snapshot& volume : from.volumes) {
        json& added = object["_this_host"]["volumes"].emplace_back(shown_volume(volume));
        if (volume.client) {
            added["disk"] = "none";
        } else if (!volume.backing_device.empty()) {
            put_options(added, "disk", settings_of_9(volume.disk, with_defaults));
        }
    }
    for (const control::connection_snapshot& each : from.connections) {
        if (each.peer) {
            object["connections"].push_back(shown_connection(each, with_defaults));
        }
    }
    return object;
}

std::string array_of(const std::vector<control::snapshot>& resources,
                     const std::function<json(const control::snapshot&)>& convert) {
    json array = json::array();
    for (const control::snapshot& each : resources) {
        array.push_back(convert(each));
    }
    return array.dump(2, ' ', false, json::error_handler_t::replace) + "\n";
}

} // namespace

std::string status_json(const std::vector<control::snapshot>& resources) {
    return array_of(resources, &resource_json);
}

std::string show_json(const std::vector<control::snapshot>& resources, bool with_defaults) {
    return array_of(resources, [with_defaults](const control::snapshot& each) {
        return each.numbered ? shown_numbered(each, with_defaults) : shown_resource(each);
    });
}

} // namespace lockstep::drbdsetup
