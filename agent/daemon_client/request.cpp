#include "agent/daemon_client/request.hpp"

#include <array>
#include <limits>
#include <utility>

#include <nlohmann/json.hpp>

namespace lockstep::daemon {

namespace {

using json = nlohmann::json;

constexpr std::size_t name_bytes_most = 127; // as drbd.conf allows it

struct verb_entry {
    verb what;
    std::string_view name;
    bool of_resource;
    bool needs_node;
};

constexpr std::array<verb_entry, 40> verbs = {{
    {verb::status, "status", false, false},
    {verb::log, "log", false, false},
    {verb::reload, "reload", false, false},
    {verb::init, "init", false, false},
    {verb::add_node, "add-node", false, true},
    {verb::remove_node, "remove-node", false, true},
    {verb::fence, "fence", false, true},
    {verb::standby, "standby", false, false},
    {verb::online, "online", false, false},
    {verb::leave, "leave", false, false},
    {verb::create, "create", true, false},
    {verb::remove, "remove", true, false},
    {verb::promote, "promote", true, false},
    {verb::demote, "demote", true, false},
    {verb::evict, "evict", true, false},
    {verb::hold, "hold", true, false},
    {verb::release, "release", true, false},
    {verb::explain, "explain", true, false},
    {verb::fence_peer, "fence-peer", true, false},
    {verb::look, "look", true, false},
    {verb::current, "current", true, false},
    {verb::history, "history", false, false},
    {verb::maintenance, "maintenance", true, false},
    {verb::rejoin, "rejoin", false, false},
    {verb::force_majority, "force-majority", false, false},
    {verb::may_force, "may-force", true, false},
    {verb::node_standby, "node-standby", false, true},
    {verb::node_online, "node-online", false, true},
    {verb::preview_standby, "preview-standby", false, false},
    {verb::preview_evict, "preview-evict", true, false},
    {verb::preview_rebalance, "preview-rebalance", false, false},
    {verb::rebalance, "rebalance", false, false},
    {verb::restart, "restart", true, false},
    {verb::reboot, "reboot", false, true},
    {verb::leave_for_reboot, "leave-for-reboot", false, false},
    {verb::versions, "versions", false, false},
    {verb::check_version, "check-version", false, false},
    {verb::apply_version, "apply-version", false, false},
    {verb::run_task, "run-task", false, false},
    {verb::begin_shutdown, "begin-shutdown", false, false},
}};

const verb_entry& entry_of(verb what) {
    return verbs.at(static_cast<std::size_t>(what));
}

result<json> object_of(std::string_view text) {
    if (text.size() > text_bytes_max) {
        return fail("the text is too long");
    }
    json read = json::parse(text, nullptr, false);
    if (!read.is_object()) {
        return fail("not a JSON object");
    }
    return read;
}

// Absent: as it was. Not a number that fits: false.
template <class Number>
bool take_number(const json& from, const char* key, Number& into) {
    const auto found = from.find(key);
    if (found == from.end()) {
        return true;
    }
    if (!found->is_number_unsigned() ||
        found->template get<std::uint64_t>() > std::numeric_limits<Number>::max()) {
        return false;
    }
    into = found->template get<Number>();
    return true;
}

result<verb> verb_of(const json& from) {
    const auto found = from.find("command");
    if (found == from.end() || !found->is_string()) {
        return fail("a word is needed", "command");
    }
    for (const verb_entry& each : verbs) {
        if (found->get_ref<const std::string&>() == each.name) {
            return each.what;
        }
    }
    return fail("not a command of this version", "command");
}

// Absent: empty. Not a name: false.
bool take_name(const json& from, const char* key, std::string& into) {
    const auto found = from.find(key);
    if (found == from.end()) {
        return true;
    }
    if (!found->is_string()) {
        return false;
    }
    into = found->get<std::string>();
    return !into.empty() && into.size() <= name_bytes_most && into.find('\n') == std::string::npos;
}

result<> take_resource(const json& from, request& into) {
    const bool is_needed = entry_of(into.what).of_resource;
    const bool is_given = from.contains("resource");
    const bool may_be_given = is_needed || into.what == verb::fence;
    if (!take_name(from, "resource", into.resource) || (is_needed && !is_given) ||
        (is_given && !may_be_given)) {
        return fail(is_needed ? "the name of a resource is needed"
                              : "this command is not about a resource",
                    "resource");
    }
    return {};
}

result<> take_node(const json& from, request& into) {
    if (!take_name(from, "node", into.node) ||
        (entry_of(into.what).needs_node && into.node.empty())) {
        return fail("the name of a node is needed, or corosync's number of it", "node");
    }
    if (!take_number(from, "votes", into.votes) || into.votes < 1 || into.votes > votes_max) {
        return fail("a number from 1 to 1000 is needed", "votes");
    }
    return {};
}

} // namespace

std::string_view name_of(verb what) {
    return entry_of(what).name;
}

fence_reason reason_of(std::string_view in_environment) {
    if (in_environment == "own-disk") {
        return fence_reason::own_disk;
    }
    if (in_environment == "unconfirmed-disk") {
        return fence_reason::unconfirmed_disk;
    }
    const bool of_peer = in_environment == "peer-disk" || in_environment == "write-refused";
    return of_peer ? fence_reason::peer_disk : fence_reason::peer_lost;
}

std::string text_of(const request& what) {
    json text = {{"command", name_of(what.what)}};
    if (!what.resource.empty()) {
        text["resource"] = what.resource;
    }
    if (!what.node.empty()) {
        text["node"] = what.node;
    }
    text["votes"] = what.votes;
    text["reason"] = static_cast<unsigned>(what.reason);
    if (what.link != 0) {
        text["link"] = what.link;
    }
    if (what.call != 0) {
        text["call"] = what.call;
    }
    if (!what.argument.empty()) {
        text["argument"] = what.argument;
    }
    return text.dump(-1, ' ', false, json::error_handler_t::replace);
}

result<request> parse_request(std::string_view text) {
    const auto from = object_of(text);
    if (!from) {
        return tl::unexpected(from.error());
    }
    const auto what = verb_of(*from);
    if (!what) {
        return tl::unexpected(what.error());
    }
    request read;
    read.what = *what;
    if (auto taken = take_resource(*from, read); !taken) {
        return tl::unexpected(taken.error());
    }
    if (auto taken = take_node(*from, read); !taken) {
        return tl::unexpected(taken.error());
    }
    std::uint8_t reason = 0;
    if (!take_number(*from, "reason", reason) ||
        reason > static_cast<std::uint8_t>(fence_reason::unconfirmed_disk)) {
        return fail("not a reason of this version", "reason");
    }
    read.reason = static_cast<fence_reason>(reason);
    if (!take_number(*from, "link", read.link)) {
        return fail("not the number of a connection", "link");
    }
    if (!take_number(*from, "call", read.call)) {
        return fail("not the number of a handler's call", "call");
    }
    if (!take_name(*from, "argument", read.argument)) {
        return fail("a text of one line and at most 127 bytes is needed", "argument");
    }
    return read;
}

std::string text_of(const answer& what) {
    return json{{"code", what.code}, {"text", what.text}}.dump(-1, ' ', false,
                                                               json::error_handler_t::replace);
}

result<answer> parse_answer(std::string_view text) {
    const auto from = object_of(text);
    if (!from) {
        return tl::unexpected(from.error());
    }
    const auto code = from->find("code");
    const auto said = from->find("text");
    if (code == from->end() || !code->is_number_integer() || said == from->end() ||
        !said->is_string()) {
        return fail("not an answer of lockstepd: has it another version?");
    }
    const auto number = code->get<std::int64_t>();
    if (number < 0 || number > 255) {
        return fail("the code of an answer is from 0 to 255", "code");
    }
    return answer{static_cast<int>(number), said->get<std::string>()};
}

} // namespace lockstep::daemon
