#include "daemon/cli/editing/corosync_edit.hpp"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <sstream>
#include <utility>

#include <fmt/format.h>

namespace lockstep::editing {

static std::string node_text(const std::string& name, std::uint32_t id,
                             const std::vector<std::string>& addresses) {
    std::string text = fmt::format("    node {{\n        name: {}\n        nodeid: {}\n", name, id);
    for (std::size_t link = 0; link < addresses.size(); ++link) {
        text += fmt::format("        ring{}_addr: {}\n", link, addresses[link]);
    }
    return text + "    }\n";
}

namespace {

struct outlined_line {
    enum class kind : std::uint8_t { other, opens, closes };

    std::string text;
    std::string path; // of its key, or of the section that it opens or closes: "quorum.device"
    kind is = kind::other;
};

} // namespace

static std::vector<outlined_line> lines_of(const std::string& text) {
    std::vector<outlined_line> all;
    std::vector<std::string> sections;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        std::string key;
        std::istringstream(line.substr(0, line.find_first_of(":{"))) >> key;
        const std::string path = sections.empty() ? key : sections.back() + "." + key;
        if (key.starts_with('}') && !sections.empty()) {
            all.push_back({line, sections.back(), outlined_line::kind::closes});
            sections.pop_back();
        } else if (!key.starts_with('#') && line.find('{') != std::string::npos) {
            all.push_back({line, path, outlined_line::kind::opens});
            sections.push_back(path);
        } else {
            all.push_back({line, path});
        }
    }
    return all;
}

static bool has_path(const std::string& text, const std::string& path) {
    return std::ranges::count(lines_of(text), path, &outlined_line::path) != 0;
}

static result<std::string> with_lines(const std::string& text, const std::string& section,
                                      const std::string& added) {
    std::string made;
    bool is_added = false;
    for (const outlined_line& each : lines_of(text)) {
        if (each.is == outlined_line::kind::closes && each.path == section &&
            !std::exchange(is_added, true)) {
            made += added;
        }
        made += each.text + "\n";
    }
    return is_added ? result<std::string>(made) : fail("it has no " + section);
}

static std::string with_value(const std::string& line, const std::string& value) {
    return line.substr(0, line.find(':') + 1) + " " + value + (line.ends_with('\r') ? "\r" : "");
}

// Sets the keys that exist, removes those without a value, and raises a config_version.
static std::string with_values(const std::string& text,
                               const std::map<std::string, std::string>& values) {
    std::string made;
    for (const outlined_line& each : lines_of(text)) {
        const auto wanted = values.find(each.path);
        if (each.path == "totem.config_version") {
            const auto number =
                std::strtoull(each.text.c_str() + each.text.find(':') + 1, nullptr, 10);
            made += with_value(each.text, std::to_string(number + 1)) + "\n";
        } else if (wanted == values.end()) {
            made += each.text + "\n";
        } else if (!wanted->second.empty()) {
            made += with_value(each.text, wanted->second) + "\n";
        }
    }
    return made;
}

result<std::string> with_node(const std::string& text, const std::string& name, std::uint32_t id,
                              const std::vector<std::string>& addresses, bool has_short_consensus) {
    std::map<std::string, std::string> dropped = {{"quorum.two_node", ""},
                                                  {"quorum.expected_votes", ""}};
    if (has_short_consensus) {
        dropped["totem.consensus"] = "";
    }
    return with_lines(with_values(text, dropped), "nodelist", node_text(name, id, addresses));
}

static std::optional<std::int64_t> number_at(const std::string& text, const std::string& path) {
    for (const outlined_line& each : lines_of(text)) {
        if (each.path == path) {
            return std::strtoll(each.text.c_str() + each.text.find(':') + 1, nullptr, 10);
        }
    }
    return std::nullopt;
}

// After a change of the membership, corosync waits up to `sync_timeout` for the device's answer. A
// survivor that gets it later has been inquorate, and may not count the vote. qnetd usually notices
// a dead node after 1.2 times `timeout`. Before its release 3.0.1 that takes up to two rounds, each
// of 1.6 times `timeout` and up to 10 s more. The wait ends with the answer, so it costs nothing.
static std::int64_t sync_timeout_for(std::int64_t timeout) {
    return std::clamp<std::int64_t>(timeout, 0, 3'600'000) * 16 / 5 + 25'000;
}

// qnetd accepts no `timeout` below 1.25 s.
result<std::string> with_device(const std::string& text, const std::string& host,
                                std::chrono::milliseconds token, bool renews_sync_timeout) {
    const auto timeout = number_at(text, "quorum.device.timeout")
                             .value_or(std::clamp<std::int64_t>(2 * token.count(), 2000, 60'000));
    struct setting {
        std::string section;
        std::string key;
        std::string value{}; // empty: it is a section
        bool is_required = true;
    };
    const setting wanted[] = {{"quorum", "device"},
                              {"quorum.device", "model", "net"},
                              {"quorum.device", "votes", "1"},
                              {"quorum.device", "timeout", std::to_string(timeout), false},
                              {"quorum.device", "sync_timeout",
                               std::to_string(sync_timeout_for(timeout)), renews_sync_timeout},
                              {"quorum.device", "net"},
                              {"quorum.device.net", "host", host},
                              {"quorum.device.net", "algorithm", "ffsplit"},
                              {"quorum.device.net", "tls", "required"}};
    std::map<std::string, std::string> values = {{"quorum.two_node", ""},
                                                 {"quorum.expected_votes", ""},
                                                 {"quorum.wait_for_all", ""},
                                                 {"quorum.last_man_standing", ""},
                                                 {"quorum.auto_tie_breaker", ""}};
    result<std::string> made = text;
    for (const setting& each : wanted) {
        const std::string path = each.section + "." + each.key;
        const std::string indent(4 * static_cast<std::size_t>(std::ranges::count(path, '.')), ' ');
        if (made && !has_path(*made, path)) {
            made = with_lines(*made, each.section,
                              each.value.empty()
                                  ? fmt::format("{0}{1} {{\n{0}}}\n", indent, each.key)
                                  : fmt::format("{}{}: {}\n", indent, each.key, each.value));
        } else if (each.is_required && !each.value.empty()) {
            values[path] = each.value;
        }
    }
    return made.map([&values](const std::string& whole) { return with_values(whole, values); });
}

std::optional<std::string> key_file_in(const std::string& text) {
    std::optional<std::string> found;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        const std::size_t colon = std::min(line.find(':'), line.size());
        std::string key;
        std::istringstream(line.substr(0, colon)) >> key;
        if (key == "keyfile" && colon != line.size()) {
            std::istringstream(line.substr(colon + 1)) >> found.emplace();
        } else if (key == "key" && !found) {
            found.emplace();
        }
    }
    return found;
}

} // namespace lockstep::editing
