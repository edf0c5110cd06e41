#include "daemon/cli/editing/corosync_edit.hpp"

#include <algorithm>
#include <cstdlib>
#include <set>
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

// Appends `added` to a section of the top level, and raises a config_version. `dropped` has the
// paths of keys and of whole sections, such as "quorum.two_node".
static result<std::string> edited(const std::string& text, const std::string& section,
                                  const std::string& added, const std::set<std::string>& dropped) {
    std::string made;
    std::vector<std::string> sections;
    bool is_added = false;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        std::string key;
        std::istringstream(line.substr(0, line.find_first_of(":{"))) >> key;
        const std::string path =
            sections.empty() ? key : sections[0] + "." + (sections.size() > 1 ? sections[1] : key);
        if (key.starts_with('}') && !sections.empty()) {
            if (sections == std::vector{section} && !std::exchange(is_added, true)) {
                made += added;
            }
            sections.pop_back();
        } else if (!key.starts_with('#') && line.find('{') != std::string::npos) {
            sections.push_back(key);
        } else if (path == "totem.config_version") {
            const std::size_t value = line.find(':') + 1;
            line = fmt::format("{} {}", line.substr(0, value),
                               std::strtoull(line.c_str() + value, nullptr, 10) + 1);
        }
        made += dropped.contains(path) ? "" : line + "\n";
    }
    return is_added ? result<std::string>(made) : fail("it has no " + section);
}

result<std::string> with_node(const std::string& text, const std::string& name, std::uint32_t id,
                              const std::vector<std::string>& addresses, bool has_short_consensus) {
    std::set<std::string> dropped = {"quorum.two_node", "quorum.expected_votes"};
    if (has_short_consensus) {
        dropped.insert("totem.consensus");
    }
    return edited(text, "nodelist", node_text(name, id, addresses), dropped);
}

// qnetd notices a dead node after 1.2 times `timeout`, and accepts no less than 1.25 s. corosync
// waits up to `sync_timeout` for its answer after each change of the membership.
result<std::string> with_device(const std::string& text, const std::string& host,
                                std::chrono::milliseconds token) {
    const auto timeout = std::clamp<std::int64_t>(2 * token.count(), 2000, 60'000);
    return edited(text, "quorum",
                  fmt::format(R"(    device {{
        model: net
        votes: 1
        timeout: {}
        sync_timeout: {}
        net {{
            host: {}
            algorithm: ffsplit
            tls: required
        }}
    }}
)",
                              timeout, 2 * timeout, host),
                  {"quorum.two_node", "quorum.expected_votes", "quorum.wait_for_all",
                   "quorum.last_man_standing", "quorum.auto_tie_breaker", "quorum.device"});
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
