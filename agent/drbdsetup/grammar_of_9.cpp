#include "agent/drbdsetup/grammar_of_9.hpp"

#include <algorithm>
#include <charconv>
#include <cstdlib>

#include <fmt/format.h>

#include "agent/drbdmeta/minor.hpp"
#include "agent/drbdsetup/address.hpp"

namespace lockstep::drbdsetup {

namespace {

result<std::uint32_t> number_up_to(std::uint32_t max, std::string_view what,
                                   const std::string& word) {
    std::uint32_t value = 0;
    const auto [end, problem] = std::from_chars(word.data(), word.data() + word.size(), value);
    if (problem != std::errc() || end != word.data() + word.size() || value > max) {
        return fail(fmt::format("'{}' is no {}", word, what), {},
                    fmt::format("Give a number from 0 to {}.\n", max));
    }
    return value;
}

result<std::string> end_of_path(std::string_view word, std::string_view prefix) {
    return normal_address(word.substr(word.starts_with(prefix) ? prefix.size() : 0));
}

result<> take_argument(std::string_view what, const std::string& word, invocation& into) {
    const auto put = [](auto& place, const auto& found) {
        return found.map([&place](const auto& value) { place = value; });
    };
    if (what == "local-addr") {
        return put(into.local_address, end_of_path(word, "local:"));
    }
    if (what == "remote-addr") {
        return put(into.peer_address, end_of_path(word, "peer:"));
    }
    if (what == "new_name") {
        return {}; // the engine checks it
    }
    if (what == "minor") {
        return put(into.minor, number_up_to(control::max_minor, what, word));
    }
    if (what == "volume") {
        return put(into.volume, number_up_to(control::max_volume, what, word));
    }
    return put(what == "node_id" ? into.node_id : into.peer_node_id,
               number_up_to(control::max_node_id, what, word));
}

bool names_numbered_resource(const std::string& word, const engines& nodes) {
    const auto seen = nodes.of_resource(word).and_then(
        [](const client_pointer& engine) { return engine->look(); });
    // drbdadm says what it means, also of a resource that is down.
    const char* meant = std::getenv("DRBD_RESOURCE");
    return seen ? seen->numbered.has_value()
                : meant != nullptr && word == meant && !drbdmeta::minor_of(word);
}

} // namespace

bool is_grammar_of_9(const std::vector<std::string>& words, const engines& nodes) {
    const command_row* row = words.empty() ? nullptr : find_command_of_9(words[0]);
    if (row == nullptr || find_command(words[0]) == nullptr) {
        return row != nullptr;
    }
    const auto first = std::find_if(words.begin() + 1, words.end(),
                                    [](const std::string& word) { return !word.starts_with('-'); });
    if (first == words.end()) {
        return false;
    }
    if (row->arguments.empty()) {
        return names_numbered_resource(*first, nodes);
    }
    // A number follows the object in none of 8.4's; with a mistake behind it, it is still meant so.
    const bool has_number = first == words.begin() + 1 && words.size() > 2 &&
                            !drbdmeta::minor_of(*first) &&
                            number_up_to(control::max_minor, {}, words[2]);
    return has_number || parse_grammar_of_9(words);
}

result<invocation> parse_grammar_of_9(const std::vector<std::string>& words) {
    const command_row& row = *find_command_of_9(words[0]);
    result<invocation> made = parse_arguments(row, words);
    for (std::size_t at = 0; made && at < row.arguments.size(); ++at) {
        if (const result<> taken = take_argument(row.arguments[at], made->arguments[at], *made);
            !taken) {
            return tl::unexpected(taken.error());
        }
    }
    return made;
}

} // namespace lockstep::drbdsetup
