// The snapshot as JSON. One table for both directions: each number, flag and text of a volume is
// named once. Options travel by their 8.4 names, without those that are unset or at a default
// that means the same.
//
// The released protocol has the shape of a pair: one object has the resource together with its
// first connection, and each of its volumes has a device together with its peer device. "further"
// repeats that object for each other connection.
#include <algorithm>
#include <tuple>

#include "kernel/control/protocol/message_json.hpp"
#include "kernel/options/table.hpp"

namespace lockstep::control {

namespace {

template <class Owner, class Value>
struct named {
    const char* key;
    Value Owner::*member;
};
template <class Owner, class Value>
named(const char*, Value Owner::*) -> named<Owner, Value>;

constexpr auto progress_table = std::make_tuple(
    named{"running", &progress_snapshot::running}, named{"total", &progress_snapshot::total_bits},
    named{"left", &progress_snapshot::left_bits},
    named{"permille", &progress_snapshot::done_permille},
    named{"seconds-left", &progress_snapshot::seconds_left},
    named{"speed", &progress_snapshot::speed_kib},
    named{"average", &progress_snapshot::average_kib}, named{"want", &progress_snapshot::want_kib},
    named{"stalled", &progress_snapshot::stalled});

constexpr auto volume_table = std::make_tuple(
    named{"volume", &volume_snapshot::volume}, named{"minor", &volume_snapshot::minor},
    named{"quorum", &volume_snapshot::has_quorum}, named{"attached", &volume_snapshot::attached},
    named{"needed-voters", &volume_snapshot::needed_voters},
    named{"absent-voters", &volume_snapshot::absent_voters},
    named{"excused-voters", &volume_snapshot::excused_voters},
    named{"client", &volume_snapshot::client}, named{"open", &volume_snapshot::open},
    named{"open-is-known", &volume_snapshot::open_is_known},
    named{"front-end", &volume_snapshot::front_end},
    named{"chosen-front-end", &volume_snapshot::chosen_front_end},
    named{"outlives-engine", &volume_snapshot::device_outlives_engine},
    named{"was-degraded", &volume_snapshot::was_degraded},
    named{"backing-device", &volume_snapshot::backing_device},
    named{"meta-device", &volume_snapshot::meta_device},
    named{"meta-index", &volume_snapshot::meta_index},
    named{"size-sectors", &volume_snapshot::size_sectors},
    named{"current-uuid", &volume_snapshot::current_uuid},
    named{"metadata-flags", &volume_snapshot::metadata_flags},
    named{"written", &volume_snapshot::written_kib}, named{"read", &volume_snapshot::read_kib},
    named{"al-writes", &volume_snapshot::al_writes},
    named{"bm-writes", &volume_snapshot::bm_writes},
    named{"lower-pending", &volume_snapshot::lower_pending},
    named{"log-pending", &volume_snapshot::log_pending},
    named{"upper-pending", &volume_snapshot::upper_pending},
    named{"epochs", &volume_snapshot::epochs}, named{"undo-file", &volume_snapshot::undo_file},
    named{"undo-kib-max", &volume_snapshot::undo_kib_max},
    named{"al-suspended", &volume_snapshot::al_suspended},
    named{"disk-silent-ms", &volume_snapshot::disk_silent_ms},
    named{"disk-stalled-ms", &volume_snapshot::disk_stalled_ms},
    named{"detaching", &volume_snapshot::is_detaching},
    named{"detach-requested", &volume_snapshot::detach_requested},
    named{"disk-unreadable", &volume_snapshot::disk_unreadable},
    named{"disk-errors", &volume_snapshot::disk_errors},
    named{"may-lack-writes", &volume_snapshot::may_lack_writes},
    named{"complete-until", &volume_snapshot::complete_until},
    named{"rollback-id", &volume_snapshot::rollback_id},
    named{"waiting-for", &volume_snapshot::waiting_for});

constexpr auto peer_device_table =
    std::make_tuple(named{"bitmap-uuid", &peer_device_snapshot::bitmap_uuid},
                    named{"sent", &peer_device_snapshot::sent_kib},
                    named{"received", &peer_device_snapshot::received_kib},
                    named{"pending", &peer_device_snapshot::pending},
                    named{"unacked", &peer_device_snapshot::unacked},
                    named{"ap-in-flight", &peer_device_snapshot::application_in_flight_sectors},
                    named{"rs-in-flight", &peer_device_snapshot::resync_in_flight_sectors},
                    named{"out-of-sync", &peer_device_snapshot::out_of_sync_kib},
                    named{"has-differences", &peer_device_snapshot::has_differences},
                    named{"changed-since", &peer_device_snapshot::changed_since},
                    named{"peer-changed-since", &peer_device_snapshot::peer_changed_since},
                    named{"peer-changed-kib", &peer_device_snapshot::peer_changed_kib},
                    named{"peer-reported-at", &peer_device_snapshot::peer_reported_at},
                    named{"lag-bytes", &peer_device_snapshot::lag_bytes},
                    named{"lag-ms", &peer_device_snapshot::lag_ms},
                    named{"congested", &peer_device_snapshot::congested});

constexpr auto connection_table = std::make_tuple(
    named{"path-in-use", &connection_snapshot::path_in_use},
    named{"has-net", &connection_snapshot::has_net}, named{"link", &connection_snapshot::link},
    named{"gave-up", &connection_snapshot::gave_up},
    named{"local-address", &connection_snapshot::local_address},
    named{"peer-address", &connection_snapshot::peer_address},
    named{"wire-version", &connection_snapshot::wire_version},
    named{"is-encrypted", &connection_snapshot::is_encrypted},
    named{"security-warning", &connection_snapshot::security_warning},
    named{"peer-is-lockstep", &connection_snapshot::peer_is_lockstep},
    named{"read-lease-ms", &connection_snapshot::read_lease_ms},
    named{"peer-was-met", &connection_snapshot::peer_was_met},
    named{"peer-read-lease-ms", &connection_snapshot::peer_read_lease_ms},
    named{"peer-copy", &connection_snapshot::peer_copy},
    named{"awaits-discard", &connection_snapshot::awaits_discard},
    named{"link-waiting-for", &connection_snapshot::link_waits_for});

constexpr auto resource_table = std::make_tuple(
    named{"resource", &snapshot::resource}, named{"suspended-user", &snapshot::suspended_user},
    named{"suspended-no-data", &snapshot::suspended_no_data},
    named{"suspended-fencing", &snapshot::suspended_fencing},
    named{"suspended-quorum", &snapshot::suspended_quorum}, named{"fails-io", &snapshot::fails_io},
    named{"knows-primary", &snapshot::knows_primary}, named{"is-mesh", &snapshot::is_mesh},
    named{"drbd-9-mode", &snapshot::is_drbd_9_mode},
    named{"auto-promoted", &snapshot::is_auto_promoted}, named{"keeper-pid", &snapshot::keeper_pid},
    named{"copy", &snapshot::copy}, named{"lacks-io-uring", &snapshot::lacks_io_uring},
    named{"keeper-fault", &snapshot::keeper_fault},
    named{"keeper-silent-ms", &snapshot::keeper_silent_ms},
    named{"tracks-written-options", &snapshot::tracks_written_options},
    named{"fence-peer-failures", &snapshot::fence_peer_failures});

constexpr auto peer_table = std::make_tuple(named{"name", &numbered_peer::name});
constexpr auto path_table = std::make_tuple(named{"local-address", &network_path::local_address},
                                            named{"peer-address", &network_path::peer_address});

constexpr auto log_table =
    std::make_tuple(named{"time", &log_line::time_us}, named{"text", &log_line::text});

constexpr std::size_t max_log_lines = 256;
constexpr std::size_t max_text_bytes = 4096;

void put_one(json& into, const char* key, const auto& value) {
    into[key] = value;
}
void put_one(json& into, const char* key, const state::copy_status& value) {
    into[key] = {{"state", static_cast<std::uint32_t>(value.state)}, {"since", value.since}};
}

template <class Owner, class Table>
void put_all(json& into, const Owner& from, const Table& table) {
    std::apply([&](const auto&... row) { (put_one(into, row.key, from.*row.member), ...); }, table);
}

void take_one(json_fields& from, const char* key, bool& value) {
    value = from.boolean(key, value);
}
void take_one(json_fields& from, const char* key, std::uint32_t& value) {
    value = from.small<std::uint32_t>(key, value);
}
void take_one(json_fields& from, const char* key, std::uint64_t& value) {
    value = from.number(key, value);
}
void take_one(json_fields& from, const char* key, std::string& value) {
    value = from.text(key, value, max_text_bytes);
}
void take_one(json_fields& from, const char* key, state::copy_status& value) {
    if (const json* object = from.member(key); object != nullptr && object->is_object()) {
        json_fields fields(*object, key);
        value = {state::copy_state_of(fields.number("state", 0)), fields.number("since", 0)};
        if (const result<> good = fields.finish(true); !good) {
            from.adopt(good.error());
        }
    }
}

template <class Owner, class Table>
void take_all(json_fields& from, Owner& into, const Table& table) {
    std::apply([&](const auto&... row) { (take_one(from, row.key, into.*row.member), ...); },
               table);
}

template <class Options>
json options_json(const Options& from) {
    json object = json::object();
    for (const options::setting& entry : options::changed(from)) {
        object[std::string(entry.row->name)] = entry.text;
    }
    return object;
}

template <class Options>
void take_options(json_fields& from, const char* key, Options& into) {
    const json* object = from.member(key);
    if (object == nullptr) {
        return;
    }
    if (!object->is_object()) {
        from.wrong(key, "an object of options");
        return;
    }
    for (auto at = object->begin(); at != object->end(); ++at) {
        if (!at.value().is_string()) {
            from.wrong(key, "an object of texts");
            return;
        }
        const result<> done = options::set(into, at.key(), at.value().get<std::string>());
        if (!done) {
            from.adopt(done.error());
        }
    }
}

json state_json(const state::volume_state& value) {
    return state::pack(value);
}

json volume_json(const volume_snapshot& value, const peer_device_snapshot& peer) {
    json object;
    put_all(object, value, volume_table);
    put_all(object, peer, peer_device_table);
    object["state"] = state_json({value.state, peer.state});
    object["disk"] = options_json(value.disk);
    if (value.discard_granularity_bytes) {
        object["discard-granularity"] = *value.discard_granularity_bytes;
    }
    object["history-uuid"] = json::array({value.history_uuid[0], value.history_uuid[1]});
    object["write-ordering"] = std::string(1, value.write_ordering);
    json progress;
    put_all(progress, peer.progress, progress_table);
    object["progress"] = std::move(progress);
    return object;
}

void take_progress(json_fields& from, progress_snapshot& into) {
    const json* object = from.member("progress");
    if (object == nullptr || !object->is_object()) {
        return;
    }
    json_fields fields(*object, "progress");
    take_all(fields, into, progress_table);
    const result<> good = fields.finish(true);
    if (!good) {
        from.adopt(good.error());
    }
}

void take_history(json_fields& from, volume_snapshot& into) {
    std::size_t at = 0;
    from.array("history-uuid", 2, [&](const json& element) {
        if (!element.is_number_unsigned()) {
            from.wrong("history-uuid", "an array of numbers");
            return;
        }
        into.history_uuid[at++] = element.get<std::uint64_t>();
    });
}

void take_objects(json_fields& from, const char* key, std::size_t max,
                  const std::function<void(json_fields&)>& take) {
    from.array(key, max, [&](const json& element) {
        if (!element.is_object()) {
            from.wrong(key, "an array of objects");
            return;
        }
        json_fields fields(element, key);
        take(fields);
        if (const result<> good = fields.finish(true); !good) {
            from.adopt(good.error());
        }
    });
}

void take_volume(json_fields& fields, volume_snapshot& into, peer_device_snapshot& peer) {
    take_all(fields, into, volume_table);
    take_all(fields, peer, peer_device_table);
    peer.volume = into.volume;
    const state::volume_state both = state::unpack(fields.small<std::uint32_t>("state", 0));
    into.state = both.own();
    peer.state = both.towards_peer();
    take_options(fields, "disk", into.disk);
    into.discard_granularity_bytes = take_discard_granularity(fields);
    take_history(fields, into);
    const std::string ordering = fields.text("write-ordering", "f", 1);
    into.write_ordering = ordering.empty() ? 'f' : ordering[0];
    take_progress(fields, peer.progress);
}

void put_numbered(json& into, const numbered_node& value,
                  const std::optional<numbered_peer>& named_peer) {
    into["node-id"] = value.node_id;
    into["settings"] = settings_json(value.settings);
    if (!named_peer) {
        return;
    }
    json& peer = into["peers"].emplace_back();
    put_all(peer, *named_peer, peer_table);
    // The first path is where earlier releases have their only one.
    for (const network_path& each : named_peer->paths) {
        put_all(&each == named_peer->paths.data() ? peer : peer["more-paths"].emplace_back(), each,
                path_table);
    }
    peer["node-id"] = named_peer->node_id;
    peer["settings"] = settings_json(named_peer->settings);
    for (const auto& [volume, settings] : named_peer->volume_settings) {
        peer["volumes"].push_back({{"volume", volume}, {"settings", settings_json(settings)}});
    }
}

void take_numbered(json_fields& from, numbered_node& into, connection_snapshot& connection) {
    take_settings(from, into.settings);
    take_objects(from, "peers", 1, [&](json_fields& fields) {
        numbered_peer peer;
        take_all(fields, peer, peer_table);
        const auto take_path = [&peer](json_fields& path) {
            take_all(path, peer.paths.emplace_back(), path_table);
        };
        take_path(fields);
        take_objects(fields, "more-paths", max_paths - 1, take_path);
        std::erase_if(peer.paths,
                      [](const network_path& each) { return each.local_address.empty(); });
        peer.node_id = take_node_id(fields, "node-id").value_or(0);
        take_settings(fields, peer.settings);
        take_objects(fields, "volumes", max_volume + 1, [&](json_fields& volume) {
            take_settings(volume, peer.volume_settings[volume.small<std::uint32_t>("volume", 0)]);
        });
        connection.set_peer(std::move(peer));
    });
}

json pair_json(const snapshot& value, const connection_snapshot& connection) {
    json object;
    if (value.numbered) {
        put_numbered(object, *value.numbered, connection.peer);
    }
    put_all(object, value, resource_table);
    put_all(object, connection, connection_table);
    state::volume_state common;
    common.role = value.role;
    common.peer_role = connection.peer_role;
    common.connection = connection.state;
    object["state"] = state_json(common);
    object["net"] = options_json(connection.net);
    object["options"] = options_json(value.options);
    json volumes = json::array();
    for (const volume_snapshot& volume : value.volumes) {
        volumes.push_back(volume_json(volume, connection.peer_device(volume.volume)));
    }
    object["volumes"] = std::move(volumes);
    return object;
}

void take_pair(json_fields& fields, snapshot& into) {
    connection_snapshot& connection = into.connections.emplace_back();
    take_all(fields, into, resource_table);
    take_all(fields, connection, connection_table);
    const state::volume_state common = state::unpack(fields.small<std::uint32_t>("state", 0));
    into.role = common.role;
    connection.peer_role = common.peer_role;
    connection.state = common.connection;
    take_options(fields, "net", connection.net);
    take_options(fields, "options", into.options);
    take_objects(fields, "volumes", 65536, [&](json_fields& volume) {
        take_volume(volume, into.volumes.emplace_back(), connection.peer_devices.emplace_back());
    });
    if (std::ranges::adjacent_find(into.volumes, std::greater_equal(), &volume_snapshot::volume) !=
        into.volumes.end()) {
        fields.wrong("volumes", "sorted by their numbers");
    }
    if (const auto node_id = take_node_id(fields, "node-id")) {
        into.numbered.emplace().node_id = *node_id;
        take_numbered(fields, *into.numbered, connection);
    }
}

} // namespace

json to_json(const snapshot& value) {
    json object = pair_json(value, value.first_connection());
    for (const log_line& each : value.log) {
        put_all(object["log"].emplace_back(), each, log_table);
    }
    for (std::size_t at = 1; at < value.connections.size(); ++at) {
        object["further"].push_back(pair_json(value, value.connections[at]));
    }
    return object;
}

result<snapshot> snapshot_from_json(const json& object) {
    if (!object.is_object()) {
        return fail("Field \"state\" must be an object", "reply");
    }
    json_fields fields(object, "snapshot");
    snapshot taken;
    take_pair(fields, taken);
    take_objects(fields, "log", max_log_lines,
                 [&](json_fields& line) { take_all(line, taken.log.emplace_back(), log_table); });
    take_objects(fields, "further", max_node_id, [&](json_fields& other) {
        snapshot pair;
        take_pair(other, pair);
        if (taken.numbered && pair.first_connection().peer &&
            std::ranges::equal(pair.volumes, taken.volumes, {}, &volume_snapshot::volume,
                               &volume_snapshot::volume)) {
            taken.connections.push_back(std::move(pair.connections.front()));
        } else {
            fields.wrong("further", "the same volumes towards another peer");
        }
    });
    return fields.finish(true).map([&taken] { return std::move(taken); });
}

} // namespace lockstep::control
