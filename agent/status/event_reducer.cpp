#include "agent/status/event_reducer.hpp"

#include <algorithm>
#include <charconv>
#include <string>

namespace lockstep::status {

namespace {

// The value up to `last` that DRBD spells so.
template <class State>
std::optional<State> state_called(std::string_view word, State last) {
    for (std::uint8_t each = 0; each <= static_cast<std::uint8_t>(last); ++each) {
        if (state::name(static_cast<State>(each)) == word) {
            return static_cast<State>(each);
        }
    }
    return std::nullopt;
}

// Nonsense counts as not reported.
std::optional<std::uint32_t> number_in(const event_line& event, std::string_view key) {
    const std::string* const value = event.field(key);
    if (value == nullptr) {
        return std::nullopt;
    }
    std::uint32_t number = 0;
    const char* const end = value->data() + value->size();
    const auto [stop, problem] = std::from_chars(value->data(), end, number);
    return problem == std::errc() && stop == end ? std::optional(number) : std::nullopt;
}

void take_flag(bool& flag, const event_line& event, std::string_view key) {
    if (const std::string* const value = event.field(key)) {
        flag = *value == "yes";
    }
}

void take_role(state::role& role, const event_line& event) {
    if (const std::string* const word = event.field("role")) {
        role = state_called(*word, state::role::secondary).value_or(state::role::unknown);
    }
}

void take_disk(state::disk& disk, const std::string* word) {
    if (word != nullptr) {
        disk = *word == "Detaching"
                   ? state::disk::failed
                   : state_called(*word, state::disk::up_to_date).value_or(state::disk::unknown);
    }
}

// A reason of a later version still means that I/O waits.
void take_suspension(control::snapshot& into, const std::string& words) {
    const auto has = [list = "," + words + ","](const std::string& reason) {
        return list.find("," + reason + ",") != std::string::npos;
    };
    into.suspended_no_data = has("no-data");
    into.suspended_fencing = has("fencing");
    into.suspended_quorum = has("quorum");
    into.suspended_user = has("user");
    into.suspended_user |= words != "no" && !into.suspended();
}

void take_resource(reported_resource& into, const event_line& event) {
    take_role(into.state.role, event);
    take_flag(into.state.is_auto_promoted, event, "auto-promoted");
    take_flag(into.state.fails_io, event, "force-io-failures");
    if (const auto score = number_in(event, "promotion_score")) {
        into.promotion_score = score;
    }
    if (const std::string* const words = event.field("suspended")) {
        take_suspension(into.state, *words);
    }
}

// Finds or inserts the element of a list that is sorted by volume number.
template <class Element>
Element& entry_of(std::vector<Element>& list, std::uint32_t volume) {
    auto found = std::ranges::lower_bound(list, volume, {}, &Element::volume);
    if (found == list.end() || found->volume != volume) {
        found = list.emplace(found);
        found->volume = volume;
    }
    return *found;
}

std::uint32_t node_id_of(const control::connection_snapshot& connection) {
    return connection.peer ? connection.peer->node_id : 0;
}

control::connection_snapshot& connection_of(control::snapshot& resource, const event_line& event) {
    const std::uint32_t node_id = event.peer_node.value_or(0);
    auto found = std::ranges::lower_bound(resource.connections, node_id, {}, node_id_of);
    if (found == resource.connections.end() || node_id_of(*found) != node_id) {
        found = resource.connections.emplace(found);
        found->peer = control::numbered_peer{node_id, event.connection, {}, {}, {}};
        found->state = state::connection::unconnected;
    }
    return *found;
}

void take_connection(control::connection_snapshot& into, const event_line& event) {
    using state::connection;
    take_role(into.peer_role, event);
    if (const auto link = number_in(event, "link")) {
        into.link = *link;
    }
    if (event.field("peer-read-lease") != nullptr) {
        const auto lease = number_in(event, "peer-read-lease");
        into.peer_was_met = lease.has_value();
        into.peer_read_lease_ms = lease.value_or(0);
    }
    const std::string* const word = event.field("connection");
    if (word == nullptr) {
        return;
    }
    into.state =
        *word == "Connected" ? connection::connected
        : *word == "Connecting"
            ? connection::wf_connection
            : state_called(*word, connection::wf_connection).value_or(connection::unconnected);
    if (into.state != connection::disconnecting) {
        const std::string* const reason = event.field("gave-up");
        into.gave_up = reason != nullptr && into.state == connection::standalone ? *reason : "";
    }
}

void take_device(control::volume_snapshot& into, const event_line& event) {
    if (const std::string* const word = event.field("disk")) {
        take_disk(into.state.disk, word);
        into.is_detaching = *word == "Detaching";
    }
    take_flag(into.client, event, "client");
    take_flag(into.may_lack_writes, event, "may-lack-writes");
    if (const std::string* const word = event.field("quorum")) {
        into.has_quorum = *word != "no";
    }
    into.minor = number_in(event, "minor").value_or(into.minor);
}

void take_peer_device(control::peer_device_snapshot& into, const event_line& event) {
    using state::connection;
    take_disk(into.state.peer_disk, event.field("peer-disk"));
    take_flag(into.client, event, "peer-client");
    take_flag(into.has_differences, event, "differences");
    if (const std::string* const word = event.field("replication")) {
        const auto named = state_called(*word, connection::behind).value_or(connection::connected);
        into.state.connection =
            *word == "Off" ? connection::unconnected : std::max(named, connection::connected);
    }
}

void destroy(control::snapshot& resource, const event_line& event) {
    const auto is_its_volume = [&event](const auto& each) { return each.volume == event.volume; };
    const auto connection =
        std::ranges::find(resource.connections, event.peer_node.value_or(0), node_id_of);
    if (event.object == event_object::device) {
        std::erase_if(resource.volumes, is_its_volume);
    } else if (connection == resource.connections.end()) {
        return;
    } else if (event.object == event_object::connection) {
        resource.connections.erase(connection);
    } else if (event.object == event_object::peer_device) {
        std::erase_if(connection->peer_devices, is_its_volume);
    }
}

} // namespace

void reduce(reported_resource& resource, const event_line& event) {
    control::snapshot& into = resource.state;
    into.resource = event.resource;
    if (event.action == event_action::destroy) {
        destroy(into, event);
    } else if (event.object == event_object::resource) {
        take_resource(resource, event);
    } else if (event.object == event_object::connection) {
        take_connection(connection_of(into, event), event);
    } else if (event.object == event_object::device) {
        take_device(entry_of(into.volumes, *event.volume), event);
    } else if (event.object == event_object::peer_device) {
        take_peer_device(entry_of(connection_of(into, event).peer_devices, *event.volume), event);
    }
}

result<std::optional<control::snapshot>> parse_listing(std::string_view text,
                                                       std::string_view resource) {
    reported_resource listed;
    bool exists = false;
    while (!text.empty()) {
        const std::string_view line = text.substr(0, text.find('\n'));
        text.remove_prefix(std::min(line.size() + 1, text.size()));
        if (line.empty()) {
            continue;
        }
        const auto event = parse_event_line(line);
        if (!event) {
            return tl::unexpected(event.error());
        }
        if (event->action == event_action::exists && event->resource == resource) {
            exists |= event->object == event_object::resource;
            reduce(listed, *event);
        }
    }
    return exists ? std::optional(std::move(listed.state)) : std::nullopt;
}

} // namespace lockstep::status
