#include "daemon/supervision/messages.hpp"

#include <array>

#include <nlohmann/json.hpp>

#include "agent/status/forecast_json.hpp"
#include "agent/status/mesh_json.hpp"
#include "agent/status/rehearsal_json.hpp"
#include "daemon/arbiter/codec.hpp"
#include "kernel/base/crc32c.hpp"

namespace lockstep::daemon {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(service_doubt, step, was_starting)
} // namespace lockstep::daemon

namespace lockstep::supervision {

using json = nlohmann::json;

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(exclusion, node)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(standby_order, node, standby)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(maintenance_order, resource)

static void to_json(json& to, const failover& from) {
    to = {{"time_ms", from.time_ms},
          {"resource", from.resource},
          {"from", from.from},
          {"to", from.to},
          {"cause", from.cause},
          {"takeover_ms", from.takeover_ms},
          {"promotion_ms", from.promotion_ms},
          {"services_ms", from.services_ms},
          {"has_started", from.has_started}};
}

static void from_json(const json& from, failover& to) {
    from.at("time_ms").get_to(to.time_ms);
    from.at("resource").get_to(to.resource);
    from.at("from").get_to(to.from);
    from.at("to").get_to(to.to);
    from.at("cause").get_to(to.cause);
    from.at("takeover_ms").get_to(to.takeover_ms);
    from.at("promotion_ms").get_to(to.promotion_ms);
    from.at("services_ms").get_to(to.services_ms);
    to.has_started = from.value("has_started", true); // absent before release 0.4.0
}

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(restart_order, id, node, resource, step)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(reboot_order, id, node)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(order_result, id, problem)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(notice, id, event, resource, summary, text, topic, state)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(notices, all)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(notices_handled, ids, are_done)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(fencing_means, pacemaker_devices, has_own_method)
static void to_json(json& to, const heartbeat& from) {
    to = {{"sent", from.sent}};
}

static void from_json(const json& from, heartbeat& to) {
    to.sent = from.is_object() ? from.value("sent", to.sent) : 0;
}

static void to_json(json& to, const fault& from) {
    to = {{"part", from.part},     {"resource", from.resource}, {"text", from.text},
          {"remedy", from.remedy}, {"level", from.level},       {"cause", from.cause},
          {"serial", from.serial}};
    if (!from.kind.empty()) {
        to["kind"] = from.kind;
    }
}

static void from_json(const json& from, fault& to) {
    to = {from.at("part"),
          from.at("resource"),
          from.at("text"),
          from.at("remedy"),
          from.at("level"),
          from.value("kind", ""),
          from.value("cause", fault_cause::other),
          from.value("serial", 0U)};
    if (from.contains("cause")) {
        return;
    }
    // Release 0.3.0 sends only these sentences, and still looks for them in ours.
    if (to.text.starts_with("the move was cancelled")) {
        to.cause = fault_cause::move_cancelled;
        to.serial = crc32c(std::as_bytes(std::span(to.text)));
    } else if (to.part == "disk" && to.text.ends_with("does not answer")) {
        to.cause = fault_cause::disk_hangs;
    }
}

static void to_json(json& to, const kept_notes& from) {
    to = {{"maintenance", from.maintenance}, {"history", from.history}};
    if (!from.doubts.empty()) {
        to["doubts"] = from.doubts;
    }
}

static void from_json(const json& from, kept_notes& to) {
    from.at("maintenance").get_to(to.maintenance);
    from.at("history").get_to(to.history);
    to.doubts = from.value("doubts", to.doubts);
}

static void to_json(json& to, const takeover_outlook& from) {
    to = {{"promotion", from.promotion},
          {"protects", from.protects},
          {"is_checked", from.is_checked}};
    if (from.pacemaker) {
        to["pacemaker"] = *from.pacemaker;
    }
    if (from.rehearsal) {
        to["rehearsal"] = *from.rehearsal;
    }
}

static void from_json(const json& from, takeover_outlook& to) {
    to = {from.at("promotion").get<std::string>(), from.at("protects").get<bool>(),
          from.at("is_checked").get<bool>()};
    if (from.contains("pacemaker")) {
        to.pacemaker = from.at("pacemaker").get<status::pacemaker_forecast>();
    }
    if (from.contains("rehearsal")) {
        to.rehearsal = from.at("rehearsal").get<status::passed_rehearsal>();
    }
}

static void to_json(json& to, const node_health& from) {
    to = {{"standby", from.standby},
          {"needs_fencing", from.needs_fencing},
          {"faults", from.faults},
          {"maintenance", from.maintenance},
          {"leased_addresses", from.leased_addresses},
          {"unconnected", from.unconnected},
          {"settings", from.settings}};
    if (!from.unexamined.empty()) {
        to["unexamined"] = from.unexamined;
    }
    if (!from.takeovers.empty()) {
        to["takeovers"] = from.takeovers;
    }
    if (!from.resyncs.empty()) {
        to["resyncs"] = from.resyncs;
    }
    const auto put_unless_empty = [&to](const char* key, const auto& value) {
        if (!value.empty()) {
            to[key] = value;
        }
    };
    put_unless_empty("quorums", from.quorums);
    put_unless_empty("distant_copies", from.distant_copies);
    put_unless_empty("doubts", from.doubts);
    put_unless_empty("fencing", from.fencing);
    put_unless_empty("address_leases_ms", from.address_leases_ms);
    put_unless_empty("needs", from.needs);
    if (from.lacks_io_uring) {
        to["lacks_io_uring"] = true;
    }
}

static void from_json(const json& from, node_health& to) {
    from.at("standby").get_to(to.standby);
    from.at("needs_fencing").get_to(to.needs_fencing);
    from.at("faults").get_to(to.faults);
    from.at("maintenance").get_to(to.maintenance);
    from.at("leased_addresses").get_to(to.leased_addresses);
    from.at("unconnected").get_to(to.unconnected);
    from.at("settings").get_to(to.settings);
    if (from.contains("unexamined")) {
        from.at("unexamined").get_to(to.unexamined);
    }
    if (from.contains("takeovers")) {
        from.at("takeovers").get_to(to.takeovers);
    }
    if (from.contains("resyncs")) {
        from.at("resyncs").get_to(to.resyncs);
    }
    to.quorums = from.value("quorums", to.quorums);
    to.distant_copies = from.value("distant_copies", to.distant_copies);
    to.doubts = from.value("doubts", to.doubts);
    to.fencing = from.value("fencing", to.fencing);
    to.address_leases_ms = from.value("address_leases_ms", to.address_leases_ms);
    to.needs = from.value("needs", to.needs);
    to.lacks_io_uring = from.value("lacks_io_uring", false);
}

namespace {

constexpr std::array<const char*, std::variant_size_v<message>> kinds = {
    "heartbeat", "exclusion", "health", "standby", "maintenance", "failover",
    "restart",   "reboot",    "result", "notices", "handled"};

template <std::size_t Index = 0>
result<message> message_in(const json& from) {
    if constexpr (Index == kinds.size()) {
        return fail("this version does not know that kind of message");
    } else {
        return from.contains(kinds[Index])
                   ? message(
                         from.at(kinds[Index]).get<std::variant_alternative_t<Index, message>>())
                   : message_in<Index + 1>(from);
    }
}

template <class Value>
result<Value> parse(std::string_view text, const auto& convert) {
    if (text.size() > text_bytes_max) {
        return fail("the text is longer than 1 MiB");
    }
    // No field is a fraction, and a huge one would overflow when it is converted.
    const auto is_kept = [](int, json::parse_event_t, const json& value) {
        return !value.is_number_float();
    };
    try {
        return convert(json::parse(text, is_kept));
    } catch (const json::exception& wrong) {
        return fail(wrong.what());
    }
}

std::string dump(const json& what) {
    return what.dump(-1, ' ', false, json::error_handler_t::replace);
}

} // namespace

std::uint8_t format_for(const message& what) {
    return what.index() > message(failover{}).index() ? arbiter::codec_format_of_relations
                                                      : arbiter::codec_format_of_supervision;
}

std::string encode(const message& what) {
    json text;
    std::visit([&](const auto& each) { text[kinds.at(what.index())] = each; }, what);
    return dump(text);
}

result<message> decode_message(std::string_view text) {
    return parse<message>(text, message_in<>);
}

std::string encode(const kept_notes& what) {
    return dump(what);
}

result<kept_notes> decode_notes(std::string_view text) {
    return parse<kept_notes>(text, [](const json& from) { return from.get<kept_notes>(); });
}

} // namespace lockstep::supervision
