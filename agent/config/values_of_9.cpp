#include "agent/config/values_of_9.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

namespace lockstep::config {

namespace {

struct word_of {
    std::string_view option;
    std::string_view value;
    std::string_view nearest;
};

constexpr std::array words{
    word_of{"rr-conflict", "auto-discard", "disconnect"},
};

struct range_of {
    std::string_view option;
    std::int64_t min;
    std::int64_t max;
    bool zero_is_no_limit;
};

constexpr std::array ranges{
    range_of{"resync-rate", 1, 8388608, false},
    range_of{"c-max-rate", 0, 4194304, true},
};

} // namespace

std::optional<std::string> nearest_to_value_of_9(const options::option_row& option,
                                                 std::string_view value) {
    for (const word_of& each : words) {
        if (each.option == option.name && each.value == value) {
            return std::string(each.nearest);
        }
    }
    for (const range_of& each : ranges) {
        const auto number = options::parse_number(value, option.scale);
        if (each.option != option.name || !number || *number < each.min || *number > each.max) {
            continue;
        }
        const std::int64_t nearest = *number == 0 && each.zero_is_no_limit
                                         ? option.max
                                         : std::clamp(*number, option.min, option.max);
        return fmt::format("{}{}", nearest, option.scale);
    }
    return std::nullopt;
}

} // namespace lockstep::config
