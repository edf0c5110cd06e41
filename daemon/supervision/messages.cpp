#include "daemon/supervision/messages.hpp"

#include <array>

#include <nlohmann/json.hpp>

namespace lockstep::supervision {

using json = nlohmann::json;

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(fault, part, resource, text, remedy, level)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(exclusion, node)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(node_health, standby, needs_fencing, faults, maintenance,
                                   leased_addresses, unconnected, settings)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(standby_order, node, standby)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(maintenance_order, resource)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(failover, time_ms, resource, from, to, cause, takeover_ms,
                                   promotion_ms, services_ms)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(kept_notes, maintenance, history)
static void to_json(json& /*to*/, const heartbeat& /*from*/) {}
static void from_json(const json& /*from*/, heartbeat& /*to*/) {}

namespace {

constexpr std::array<const char*, std::variant_size_v<message>> kinds = {
    "heartbeat", "exclusion", "health", "standby", "maintenance", "failover"};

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
