// Marks a rare branch that a regression seed of the simulator must still reach. A change of timing
// can make a seed take another course, and it would then pass without testing anything.
// tests/simulation/once_failed.txt names the seeds for each marker.
#pragma once

#include <string_view>

namespace lockstep {

// Only the simulator sets this.
inline void (*on_marker)(std::string_view name) = nullptr;

inline void marker(std::string_view name, bool is_reached = true) {
    if (on_marker != nullptr && is_reached) {
        on_marker(name);
    }
}

} // namespace lockstep
