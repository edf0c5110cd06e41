#include "daemon/pacemaker/cib/duration.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <utility>

namespace lockstep::cib {

std::optional<std::chrono::milliseconds> duration_of(std::string_view text) {
    // As Pacemaker reads them, in ms.
    constexpr std::array<std::pair<std::string_view, std::int64_t>, 9> units = {
        {{"", 1000},
         {"s", 1000},
         {"sec", 1000},
         {"ms", 1},
         {"msec", 1},
         {"m", 60'000},
         {"min", 60'000},
         {"h", 3'600'000},
         {"hr", 3'600'000}}};
    std::uint32_t number = 0;
    const auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (code != std::errc()) {
        return std::nullopt;
    }
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    const auto* const unit = std::find_if(units.begin(), units.end(),
                                          [text](const auto& each) { return each.first == text; });
    return unit != units.end() ? std::optional(std::chrono::milliseconds(number * unit->second))
                               : std::nullopt;
}

} // namespace lockstep::cib
