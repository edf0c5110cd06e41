#include "kernel/control/event_stream.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "kernel/control/protocol/promotion.hpp"
#include "kernel/control/protocol/state_words.hpp"
#include "kernel/state/types.hpp"

namespace lockstep::control {

namespace {

std::string_view yes_no(bool value) {
    return value ? "yes" : "no";
}

class field_list {
public:
    explicit field_list(with_statistics wanted) : has_statistics_(wanted == with_statistics::yes) {
        fields_.reserve(has_statistics_ ? device_fields + device_statistics : device_fields);
    }

    void info(std::string_view key, std::string_view value) { add(key, value); }
    template <class Value>
    void statistic(std::string_view key, const Value& value) {
        if (has_statistics_) {
            add(key, fmt::to_string(value)).statistic = true;
        }
    }
    // Printed with the statistics, when it changed.
    void quiet(std::string_view key, std::string_view value) {
        if (has_statistics_) {
            event_field& added = add(key, value);
            added.statistic = added.quiet = true;
        }
    }

    std::vector<event_field> take() { return std::move(fields_); }

private:
    // No other object has more.
    static constexpr std::size_t device_fields = 5;
    static constexpr std::size_t device_statistics = 9;

    event_field& add(std::string_view key, std::string_view value) {
        event_field& added = fields_.emplace_back();
        added.key += key;
        added.value += value;
        return added;
    }

    bool has_statistics_;
    std::vector<event_field> fields_;
};

event resource_event(const snapshot& from, with_statistics wanted) {
    const promotion chance = promotion_of(from);
    field_list fields(wanted);
    fields.info("role", state::name(from.role));
    fields.info("suspended", suspended_words(from));
    if (from.numbered) {
        fields.info("force-io-failures", yes_no(from.fails_io));
    }
    fields.info("may_promote", yes_no(chance.possible));
    fields.info("promotion_score", fmt::to_string(chance.score));
    if (from.is_auto_promoted) {
        fields.info("auto-promoted", "yes");
    }
    const char ordering = from.volumes.empty() ? 'f' : from.volumes.front().write_ordering;
    fields.quiet("write-ordering", write_ordering_word(ordering));
    event made;
    made.object = event_object::resource;
    made.fields = fields.take();
    return made;
}

event connection_event(const snapshot& whole, const connection_snapshot& from,
                       with_statistics wanted) {
    field_list fields(wanted);
    fields.info("connection", connection_word(from.state));
    fields.info("role", state::name(from.peer_role));
    fields.quiet("congested", yes_no(from.is_congested()));
    if (whole.numbered) {
        const in_flight sectors = in_flight_of(from);
        fields.statistic("ap-in-flight", sectors.application);
        fields.statistic("rs-in-flight", sectors.resync);
    }
    if (from.peer_was_met) {
        fields.info("peer-read-lease", fmt::to_string(from.peer_read_lease_ms));
    }
    if (from.link != 0) {
        fields.info("link", fmt::to_string(from.link));
    }
    if (!from.gave_up.empty()) {
        fields.info("gave-up", from.gave_up);
    }
    event made;
    made.object = event_object::connection;
    name_peer(made, from);
    made.fields = fields.take();
    return made;
}

event device_event(const snapshot& whole, const volume_snapshot& from, with_statistics wanted) {
    field_list fields(wanted);
    fields.info("backing_dev", backing_device_word(from));
    fields.info("disk", disk_word(whole, from));
    fields.info("client", yes_no(from.client));
    fields.info("quorum", yes_no(from.has_quorum));
    fields.info("open", open_word(from));
    if (from.may_lack_writes) {
        fields.info("may-lack-writes", "yes");
    }
    fields.statistic("size", from.size_sectors / 2);
    fields.statistic("read", from.read_kib);
    fields.statistic("written", from.written_kib);
    fields.statistic("al-writes", from.al_writes);
    fields.statistic("bm-writes", from.bm_writes);
    fields.statistic("upper-pending", from.upper_pending);
    fields.statistic("lower-pending", from.lower_pending);
    fields.quiet("al-suspended", yes_no(from.al_suspended));
    fields.quiet("blocked", blocked_words(whole));
    event made;
    made.object = event_object::device;
    made.volume = from.volume;
    made.minor = from.minor;
    made.fields = fields.take();
    return made;
}

event peer_device_event(const connection_snapshot& connection, const peer_device_snapshot& from,
                        with_statistics wanted) {
    field_list fields(wanted);
    fields.info("replication", replication_word(from.state.connection));
    fields.info("peer-disk", state::name(from.state.peer_disk));
    fields.info("peer-client", yes_no(from.client));
    fields.info("resync-suspended", resync_suspended_words(from));
    // In the very first moment it is not known yet how much there is to do.
    const bool running = from.progress.running && from.progress.total_bits != 0;
    if (running) {
        fields.info("done", percent_done(from.progress));
    }
    if (from.has_differences) {
        fields.info("differences", "yes");
    }
    fields.statistic("received", from.received_kib);
    fields.statistic("sent", from.sent_kib);
    fields.statistic("out-of-sync", from.out_of_sync_kib);
    fields.statistic("pending", from.pending);
    fields.statistic("unacked", from.unacked);
    if (running) {
        const std::uint64_t left = from.progress.seconds_left;
        fields.statistic(
            "dbdt1", fmt::format("{:.2f}", static_cast<double>(from.progress.speed_kib) / 1024.0));
        fields.statistic("eta", left == ~std::uint64_t{0} ? "nan" : fmt::to_string(left));
    }
    event made;
    made.object = event_object::peer_device;
    name_peer(made, connection);
    made.volume = from.volume;
    made.fields = fields.take();
    return made;
}

event path_event(const connection_snapshot& connection, const network_path& from) {
    event made;
    made.object = event_object::path;
    name_peer(made, connection);
    made.local_address = from.local_address;
    made.peer_address = from.peer_address;
    made.fields = {{"established", std::string(yes_no(is_established(connection, from)))}};
    return made;
}

// "12.30" and "12.90" are the same full percent.
std::string whole_percent(const std::string& done) {
    return done.substr(0, done.find('.'));
}

// Marks what differs from the event before, and says whether that is worth an event. A field that
// is not reported keeps the value it was last reported with, so that small steps add up.
bool compare(const event& before, event& now) {
    // DRBD has no such fields, so they appear only from their first "yes" on.
    const char* const added = now.object == event_object::resource      ? "auto-promoted"
                              : now.object == event_object::peer_device ? "differences"
                              : now.object == event_object::device      ? "may-lack-writes"
                                                                        : nullptr;
    if (added != nullptr && find_field(before, added, 0) != nullptr &&
        find_field(now, added, 0) == nullptr) {
        now.fields.push_back({added, "no"});
    }
    bool notable = now.minor != before.minor;
    std::size_t place = 0;
    for (event_field& field : now.fields) {
        const event_field* old = find_field(before, field.key, place++);
        field.changed = old == nullptr || old->value != field.value;
        const bool small_step = field.changed && old != nullptr && field.key == "done" &&
                                whole_percent(old->value) == whole_percent(field.value);
        notable = notable || (field.changed && !field.statistic && !small_step);
    }
    return notable;
}

// 8.4's kernel lists a connection and its peer devices from new-resource on, but they are created
// and destroyed with the addresses.
bool is_nameless(const event& what) {
    const bool of_peer =
        what.object == event_object::connection || what.object == event_object::peer_device;
    return of_peer && !what.has_connection;
}

std::tuple<event_object, std::uint32_t, std::uint32_t, std::string_view, std::string_view>
identity_of(const event& what) {
    return {what.object, what.volume.value_or(0), what.peer_node_id.value_or(0), what.local_address,
            what.peer_address};
}

void order_of_destruction(std::vector<event>& events) {
    std::stable_sort(events.begin(), events.end(), [](const event& a, const event& b) {
        return static_cast<int>(a.object) > static_cast<int>(b.object);
    });
}

bool is_in_progress(const snapshot& state) {
    return std::ranges::any_of(state.connections, [](const connection_snapshot& connection) {
        return std::ranges::any_of(connection.peer_devices,
                                   [](const auto& each) { return each.progress.running; });
    });
}

} // namespace

void name_peer(event& in, const connection_snapshot& from) {
    in.has_connection = from.has_peer();
    if (from.peer) {
        in.peer_node_id = from.peer->node_id;
        in.peer_name = from.peer->name;
    }
}

std::vector<event> describe(const snapshot& from, std::int64_t time_us, with_statistics wanted) {
    std::vector<event> events;
    events.reserve(3 + 2 * from.volumes.size());
    events.push_back(resource_event(from, wanted));
    for (const connection_snapshot& each : from.connections) {
        events.push_back(connection_event(from, each, wanted));
    }
    for (const volume_snapshot& volume : from.volumes) {
        events.push_back(device_event(from, volume, wanted));
    }
    for (const connection_snapshot& each : from.connections) {
        for (const peer_device_snapshot& device : each.peer_devices) {
            events.push_back(peer_device_event(each, device, wanted));
        }
    }
    for (const connection_snapshot& each : from.connections) {
        if (each.peer) {
            for (const network_path& path : each.peer->paths) {
                events.push_back(path_event(each, path));
            }
        }
    }
    if (from.numbered) {
        std::erase_if(events, is_nameless);
    }
    for (event& each : events) {
        each.kind = event_kind::exists;
        each.resource = from.resource;
        each.time_us = time_us;
    }
    return events;
}

void event_stream::start(const snapshot& now) {
    has_progress_ = is_in_progress(now);
    known_ = describe(now, 0, wanted_);
    std::erase_if(known_, is_nameless);
}

std::vector<event> event_stream::step(const snapshot& now, std::int64_t time_us) {
    has_progress_ = is_in_progress(now);
    std::vector<event> before = std::exchange(known_, describe(now, time_us, wanted_));
    std::erase_if(known_, is_nameless);
    std::vector<event> out;
    out.reserve(known_.size());
    for (const event& each : before) {
        if (std::ranges::find(known_, identity_of(each), identity_of) == known_.end()) {
            event& end = out.emplace_back(each);
            end.kind = event_kind::destroy;
            end.time_us = time_us;
            end.fields.clear();
        }
    }
    order_of_destruction(out);
    for (event& each : known_) {
        const auto old = std::ranges::find(before, identity_of(each), identity_of);
        if (old == before.end() || compare(*old, each)) {
            each.kind = old == before.end() ? event_kind::create : event_kind::change;
            out.push_back(each);
        } else {
            each.fields = std::move(old->fields);
        }
    }
    if (now.is_drbd_9_mode) {
        std::stable_partition(out.begin(), out.end(), [](const event& each) {
            return each.object == event_object::path && each.kind == event_kind::change;
        });
    }
    return out;
}

std::vector<event_field> helper_call_fields(std::string_view name, std::uint64_t number) {
    std::vector<event_field> fields = {{"helper", std::string(name)}};
    if (name == "fence-disk") {
        fields.push_back({"call", fmt::to_string(number)});
    }
    return fields;
}

std::vector<event> with_disk_call(std::vector<event> existing, std::uint64_t number) {
    if (number != 0 && !existing.empty()) {
        existing.back().fields.push_back({"disk-call", fmt::to_string(number)});
    }
    return existing;
}

} // namespace lockstep::control
