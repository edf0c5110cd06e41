// The snapshot as JSON. One table for both directions: each number, flag and text of a volume is
// named once. Options travel by their 8.4 names, without those that are unset or at a default
// that means the same.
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
    named{"client", &volume_snapshot::client}, named{"open", &volume_snapshot::open},
    named{"open-is-known", &volume_snapshot::open_is_known},
    named{"front-end", &volume_snapshot::front_end},
    named{"outlives-engine", &volume_snapshot::device_outlives_engine},
    named{"was-degraded", &volume_snapshot::was_degraded},
    named{"backing-device", &volume_snapshot::backing_device},
    named{"meta-device", &volume_snapshot::meta_device},
    named{"meta-index", &volume_snapshot::meta_index},
    named{"size-sectors", &volume_snapshot::size_sectors},
    named{"current-uuid", &volume_snapshot::current_uuid},
    named{"bitmap-uuid", &volume_snapshot::bitmap_uuid},
    named{"metadata-flags", &volume_snapshot::metadata_flags},
    named{"sent", &volume_snapshot::sent_kib}, named{"received", &volume_snapshot::received_kib},
    named{"written", &volume_snapshot::written_kib}, named{"read", &volume_snapshot::read_kib},
    named{"al-writes", &volume_snapshot::al_writes},
    named{"bm-writes", &volume_snapshot::bm_writes},
    named{"lower-pending", &volume_snapshot::lower_pending},
    named{"pending", &volume_snapshot::pending}, named{"unacked", &volume_snapshot::unacked},
    named{"log-pending", &volume_snapshot::log_pending},
    named{"upper-pending", &volume_snapshot::upper_pending},
    named{"ap-in-flight", &volume_snapshot::application_in_flight_sectors},
    named{"rs-in-flight", &volume_snapshot::resync_in_flight_sectors},
    named{"epochs", &volume_snapshot::epochs},
    named{"out-of-sync", &volume_snapshot::out_of_sync_kib},
    named{"has-differences", &volume_snapshot::has_differences},
    named{"changed-since", &volume_snapshot::changed_since},
    named{"peer-changed-since", &volume_snapshot::peer_changed_since},
    named{"peer-changed-kib", &volume_snapshot::peer_changed_kib},
    named{"peer-reported-at", &volume_snapshot::peer_reported_at},
    named{"undo-file", &volume_snapshot::undo_file},
    named{"undo-kib-max", &volume_snapshot::undo_kib_max},
    named{"al-suspended", &volume_snapshot::al_suspended},
    named{"congested", &volume_snapshot::congested},
    named{"disk-silent-ms", &volume_snapshot::disk_silent_ms},
    named{"disk-stalled-ms", &volume_snapshot::disk_stalled_ms},
    named{"detaching", &volume_snapshot::is_detaching},
    named{"disk-unreadable", &volume_snapshot::disk_unreadable},
    named{"disk-errors", &volume_snapshot::disk_errors},
    named{"waiting-for", &volume_snapshot::waiting_for});

constexpr auto resource_table = std::make_tuple(
    named{"resource", &snapshot::resource}, named{"suspended-user", &snapshot::suspended_user},
    named{"suspended-no-data", &snapshot::suspended_no_data},
    named{"suspended-fencing", &snapshot::suspended_fencing},
    named{"suspended-quorum", &snapshot::suspended_quorum}, named{"fails-io", &snapshot::fails_io},
    named{"knows-primary", &snapshot::knows_primary}, named{"is-mesh", &snapshot::is_mesh},
    named{"drbd-9-mode", &snapshot::is_drbd_9_mode}, named{"path-in-use", &snapshot::path_in_use},
    named{"auto-promoted", &snapshot::is_auto_promoted}, named{"has-net", &snapshot::has_net},
    named{"link", &snapshot::link}, named{"gave-up", &snapshot::gave_up},
    named{"local-address", &snapshot::local_address},
    named{"peer-address", &snapshot::peer_address}, named{"wire-version", &snapshot::wire_version},
    named{"is-encrypted", &snapshot::is_encrypted},
    named{"security-warning", &snapshot::security_warning},
    named{"peer-is-lockstep", &snapshot::peer_is_lockstep},
    named{"read-lease-ms", &snapshot::read_lease_ms},
    named{"peer-was-met", &snapshot::peer_was_met},
    named{"peer-read-lease-ms", &snapshot::peer_read_lease_ms},
    named{"link-waiting-for", &snapshot::link_waits_for},
    named{"keeper-pid", &snapshot::keeper_pid}, named{"keeper-fault", &snapshot::keeper_fault},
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

template <class Owner, class Table>
void put_all(json& into, const Owner& from, const Table& table) {
    std::apply([&](const auto&... row) { ((into[row.key] = from.*row.member), ...); }, table);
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

json volume_json(const volume_snapshot& value) {
    json object;
    put_all(object, value, volume_table);
    object["state"] = state_json(value.state);
    object["disk"] = options_json(value.disk);
    if (value.discard_granularity_bytes) {
        object["discard-granularity"] = *value.discard_granularity_bytes;
    }
    object["history-uuid"] = json::array({value.history_uuid[0], value.history_uuid[1]});
    object["write-ordering"] = std::string(1, value.write_ordering);
    json progress;
    put_all(progress, value.progress, progress_table);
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

result<volume_snapshot> volume_from_json(const json& object) {
    if (!object.is_object()) {
        return fail("Field \"volumes\" must be an array of objects", "snapshot");
    }
    json_fields fields(object, "snapshot of a volume");
    volume_snapshot taken;
    take_all(fields, taken, volume_table);
    taken.state = state::unpack(fields.small<std::uint32_t>("state", 0));
    take_options(fields, "disk", taken.disk);
    taken.discard_granularity_bytes = take_discard_granularity(fields);
    take_history(fields, taken);
    const std::string ordering = fields.text("write-ordering", "f", 1);
    taken.write_ordering = ordering.empty() ? 'f' : ordering[0];
    take_progress(fields, taken.progress);
    const result<> good = fields.finish(true);
    if (!good) {
        return tl::unexpected<error>(good.error());
    }
    return taken;
}

void put_numbered(json& into, const numbered_node& value) {
    into["node-id"] = value.node_id;
    into["settings"] = settings_json(value.settings);
    if (!value.peer) {
        return;
    }
    json& peer = into["peers"].emplace_back();
    put_all(peer, *value.peer, peer_table);
    // The first path is where earlier releases have their only one.
    for (const network_path& each : value.peer->paths) {
        put_all(&each == value.peer->paths.data() ? peer : peer["more-paths"].emplace_back(), each,
                path_table);
    }
    peer["node-id"] = value.peer->node_id;
    peer["settings"] = settings_json(value.peer->settings);
    for (const auto& [volume, settings] : value.peer->volume_settings) {
        peer["volumes"].push_back({{"volume", volume}, {"settings", settings_json(settings)}});
    }
}

void take_numbered(json_fields& from, numbered_node& into) {
    take_settings(from, into.settings);
    take_objects(from, "peers", 1, [&](json_fields& fields) {
        numbered_peer& peer = into.peer.emplace();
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
    });
}

} // namespace

static json view_json(const snapshot& value) {
    json object;
    if (value.numbered) {
        put_numbered(object, *value.numbered);
    }
    put_all(object, value, resource_table);
    state::volume_state common;
    common.role = value.role;
    common.peer_role = value.peer_role;
    common.connection = value.connection;
    object["state"] = state_json(common);
    object["net"] = options_json(value.net);
    object["options"] = options_json(value.options);
    json volumes = json::array();
    for (const volume_snapshot& volume : value.volumes) {
        volumes.push_back(volume_json(volume));
    }
    object["volumes"] = std::move(volumes);
    for (const log_line& each : value.log) {
        put_all(object["log"].emplace_back(), each, log_table);
    }
    return object;
}

static result<snapshot> view_from_json(const json& object) {
    if (!object.is_object()) {
        return fail("Field \"state\" must be an object", "reply");
    }
    json_fields fields(object, "snapshot");
    snapshot taken;
    take_all(fields, taken, resource_table);
    const state::volume_state common = state::unpack(fields.small<std::uint32_t>("state", 0));
    taken.role = common.role;
    taken.peer_role = common.peer_role;
    taken.connection = common.connection;
    take_options(fields, "net", taken.net);
    take_options(fields, "options", taken.options);
    take_objects(fields, "log", max_log_lines,
                 [&](json_fields& line) { take_all(line, taken.log.emplace_back(), log_table); });
    if (const auto node_id = take_node_id(fields, "node-id")) {
        taken.numbered.emplace().node_id = *node_id;
        take_numbered(fields, *taken.numbered);
    }
    fields.array("volumes", 65536, [&](const json& element) {
        result<volume_snapshot> volume = volume_from_json(element);
        if (volume) {
            taken.volumes.push_back(std::move(*volume));
        } else {
            fields.adopt(volume.error());
        }
    });
    const result<> good = fields.finish(true);
    if (!good) {
        return tl::unexpected<error>(good.error());
    }
    return taken;
}

json to_json(const snapshot& value) {
    json object = view_json(value);
    for (const snapshot& each : value.further) {
        object["further"].push_back(view_json(each));
    }
    return object;
}

result<snapshot> snapshot_from_json(const json& object) {
    result<snapshot> taken = view_from_json(object);
    if (!taken) {
        return taken;
    }
    json_fields fields(object, "snapshot");
    fields.array("further", max_node_id, [&](const json& element) {
        result<snapshot> view = view_from_json(element);
        if (!view) {
            fields.adopt(view.error());
        } else if (view->named_peer() == nullptr || view->volumes.size() != taken->volumes.size()) {
            fields.wrong("further", "the same volumes towards another peer");
        } else {
            taken->further.push_back(std::move(*view));
        }
    });
    return fields.finish(true).and_then([&taken] { return std::move(taken); });
}

} // namespace lockstep::control
