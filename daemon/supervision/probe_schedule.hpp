// Which engines are asked for their state in each round, so that probing costs a bounded share of a
// CPU with any number of resources. Sans I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace lockstep::supervision {

enum class probe_priority : std::uint8_t {
    idle,    // a question would be the only reason for its engine and its keeper to wake up
    active,  // it is in use, has a fault, or has changed lately
    suspect, // it does not wait for its turn, so that its deadlines hold
};

class probe_schedule {
public:
    // A node with no more resources than this asks all of them in each round.
    static constexpr std::size_t active_per_round = 100;
    static constexpr std::size_t idle_per_round = 25;

    // `resources` has the same order in each round. Returns indexes into it.
    std::vector<std::size_t> next_round(std::span<const probe_priority> resources);

private:
    std::size_t next_active_ = 0;
    std::size_t next_idle_ = 0;
};

} // namespace lockstep::supervision
