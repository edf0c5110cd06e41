#include "daemon/cli/cman/crm_words.hpp"

#include <algorithm>
#include <cctype>

#include <fmt/format.h>

namespace lockstep::cman {

std::string pairs_text(const std::map<std::string, std::string>& all) {
    std::string text;
    for (const auto& [name, value] : all) {
        std::string quoted;
        for (const char each : value) {
            if (each == '"' || each == '\\') {
                quoted += '\\';
            }
            // A line that ends within a value would be another one for crmsh.
            quoted += each == '\n' || each == '\r' ? ' ' : each;
        }
        text += fmt::format(" {}=\"{}\"", name, quoted);
    }
    return text;
}

std::vector<std::string> take_out_unwritable(std::map<std::string, std::string>& all) {
    std::vector<std::string> names;
    std::erase_if(all, [&](const auto& each) {
        const std::string& value = each.second;
        for (std::size_t at = value.find('\\'); at != value.npos; at = value.find('\\', at + 1)) {
            if (at + 1 == value.size() || value[at + 1] == '"' || value[at + 1] == '\\') {
                names.push_back(each.first);
                return true;
            }
        }
        return false;
    });
    return names;
}

std::string as_comment(std::string_view lines) {
    std::string text;
    while (!lines.empty()) {
        const std::size_t end = std::min(lines.find('\n'), lines.size());
        text += fmt::format("# {}\n", lines.substr(0, end));
        lines.remove_prefix(std::min(end + 1, lines.size()));
    }
    return text;
}

std::string unique_ids::take(std::string_view wanted) {
    std::string id(wanted);
    std::replace_if(
        id.begin(), id.end(),
        [](unsigned char each) {
            return std::isalnum(each) == 0 && each != '-' && each != '_' && each != '.';
        },
        '-');
    if (id.empty() || std::isalpha(static_cast<unsigned char>(id.front())) == 0) {
        id = "r-" + id;
    }
    std::string unique = id;
    for (unsigned number = 2; !taken_.insert(unique).second; ++number) {
        unique = fmt::format("{}-{}", id, number);
    }
    return unique;
}

} // namespace lockstep::cman
