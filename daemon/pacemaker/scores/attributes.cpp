#include "daemon/pacemaker/scores/attributes.hpp"

#include <sstream>

#include <fmt/format.h>

namespace lockstep::scores {

namespace {

constexpr std::string_view prefix = "drbd-promotion-score-";
constexpr std::string_view never = "-1000000";

} // namespace

result<scores> parse_scores(std::string_view text) {
    scores all;
    std::istringstream lines{std::string(text)};
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line);
        std::string resource;
        std::uint32_t score = 0;
        std::string more;
        if (!(words >> resource >> score) || words >> more) {
            return fail("a line is a resource and its score",
                        fmt::format("line {}", all.size() + 1));
        }
        all[resource] = score;
    }
    return all;
}

std::vector<attribute_change> changes(const scores& wanted, const cib::values& present) {
    std::vector<attribute_change> all;
    for (const auto& [resource, score] : wanted) {
        const std::string name = fmt::format("{}{}", prefix, resource);
        const std::string value = score == 0 ? std::string(never) : std::to_string(score);
        const auto now = present.find(name);
        if (now == present.end() || now->second != value) {
            all.push_back({name, value});
        }
    }
    for (const auto& [name, value] : present) {
        if (name.starts_with(prefix) && !wanted.contains(name.substr(prefix.size()))) {
            all.push_back({name, std::nullopt});
        }
    }
    return all;
}

} // namespace lockstep::scores
