#include "daemon/cli/editing/corosync_edit.hpp"

#include <cstdlib>
#include <sstream>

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

result<std::string> with_node(const std::string& text, const std::string& name, std::uint32_t id,
                              const std::vector<std::string>& addresses) {
    std::string made;
    std::vector<std::string> sections;
    bool is_added = false;
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) {
        std::string key;
        std::istringstream(line.substr(0, line.find_first_of(":{"))) >> key;
        const auto is_in = [&sections](const char* section) {
            return sections.size() == 1 && sections[0] == section;
        };
        if (key.starts_with('}') && !sections.empty()) {
            if (is_in("nodelist") && !is_added) {
                made += node_text(name, id, addresses);
                is_added = true;
            }
            sections.pop_back();
        } else if (!key.starts_with('#') && line.find('{') != std::string::npos) {
            sections.push_back(key);
        } else if (is_in("quorum") && (key == "two_node" || key == "expected_votes")) {
            continue;
        } else if (is_in("totem") && key == "config_version") {
            const std::size_t value = line.find(':') + 1;
            line = fmt::format("{} {}", line.substr(0, value),
                               std::strtoull(line.c_str() + value, nullptr, 10) + 1);
        }
        made += line + "\n";
    }
    return is_added ? result<std::string>(made) : fail("it has no nodelist");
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
