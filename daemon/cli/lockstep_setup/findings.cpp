#include "daemon/cli/lockstep_setup/findings.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/printable.hpp"

namespace lockstep::daemon {

using nlohmann::json;

findings::findings(json all, bool may_shrink) : all_(std::move(all)) {
    // One node may take for new an address that the service already has on another.
    std::set<std::string> known;
    for (const json& said : all_.at("nodes")) {
        known.merge(said.value("known-addresses", std::set<std::string>()));
    }
    for (json& said : all_.at("nodes")) {
        for (const auto& [address, text] :
             said.value("answered-addresses", std::map<std::string, std::string>())) {
            if (!known.contains(address)) {
                said["errors"].push_back(text);
            }
        }
        if (may_shrink && said.value("refuses-only-shrinks", false)) {
            for (const std::string text : std::exchange(said["refusals"], json())) {
                said["warnings"].push_back(text.substr(0, text.find('\n')));
            }
        }
    }
}

void findings::print() const {
    for (const auto& [text, nodes] : grouped("difference")) {
        fmt::print("On {}:\n{}\n", fmt::join(nodes, ", "), text);
    }
    for (const auto& [kind, word] : {std::pair{"warnings", "warning "},
                                     {"actions", ""},
                                     {"errors", "error "},
                                     {"refusals", "error "}}) {
        for (const auto& [text, nodes] : grouped(kind)) {
            fmt::print("{}{} {}: {}\n", word, *word == 0 ? "On" : "on", fmt::join(nodes, ", "),
                       text);
        }
    }
    for (const std::string each : all_.at("moves")) {
        fmt::print("{}\n", printable_line(each));
    }
    for (const std::string each : all_.at("offline")) {
        fmt::print("{} is offline, and was not checked. It gets the files when it returns.\n",
                   each);
    }
}

json findings::for_programs() const {
    json made = {{"moves", all_.at("moves")}, {"offline", all_.at("offline")}};
    for (const char* const kind : {"difference", "actions", "warnings", "errors", "refusals"}) {
        json& list = made[kind] = json::array();
        for (const auto& [text, nodes] : grouped(kind)) {
            list.push_back({{"nodes", nodes}, {"text", text}});
        }
    }
    return made;
}

std::string findings::text_of(const char* kind) const {
    std::string made;
    for (const auto& [text, nodes] : grouped(kind)) {
        made += fmt::format("{}on {}: {}", made.empty() ? "" : "\n", fmt::join(nodes, ", "), text);
    }
    return made;
}

std::vector<std::pair<std::string, std::vector<std::string>>>
findings::grouped(const char* kind) const {
    std::vector<std::pair<std::string, std::vector<std::string>>> all;
    for (const auto& [node, said] : all_.at("nodes").items()) {
        for (std::string text : said.value(kind, json())) {
            while (text.ends_with('\n') && std::string_view(kind) != "difference") {
                text.pop_back();
            }
            if (text.empty()) {
                continue;
            }
            const auto same = std::ranges::find(all, text, &decltype(all)::value_type::first);
            (same != all.end() ? *same : all.emplace_back(text, std::vector<std::string>{}))
                .second.push_back(node);
        }
    }
    return all;
}

} // namespace lockstep::daemon
