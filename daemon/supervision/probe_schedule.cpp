#include "daemon/supervision/probe_schedule.hpp"

namespace lockstep::supervision {

std::vector<std::size_t> probe_schedule::next_round(std::span<const probe_priority> resources) {
    std::vector<std::size_t> due;
    // Returns the index at which the next round continues.
    const auto take = [&](probe_priority wanted, std::size_t index, std::size_t count) {
        for (std::size_t seen = 0; seen < resources.size() && count > 0; ++seen, ++index) {
            index %= resources.size();
            if (resources[index] == wanted) {
                due.push_back(index);
                --count;
            }
        }
        return index;
    };
    take(probe_priority::suspect, 0, resources.size());
    next_active_ = take(probe_priority::active, next_active_, active_per_round);
    next_idle_ = take(probe_priority::idle, next_idle_,
                      resources.size() <= active_per_round ? resources.size() : idle_per_round);
    return due;
}

} // namespace lockstep::supervision
