// Swarm testing (Groce and others, 2012): a history leaves out about half of the things that can
// happen, and prefers some of the others. What takes three of them in a row comes far sooner than
// where all are equally likely.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "simulation/world/random.hpp"

namespace lockstep::simulation {

enum class choice : std::uint8_t { fault, network, group, node, disk, command, administration };

class swarm {
public:
    swarm(random_source& random, bool is_on) : random_(random), is_on_(is_on) {}

    // 0 .. count - 1; the same count each time for one choice.
    std::uint64_t pick(choice which, std::uint64_t count) {
        if (!is_on_) {
            return random_.below(count);
        }
        std::vector<std::uint64_t>& lots = lots_[which];
        while (lots.empty()) {
            for (std::uint64_t each = 0; each < count; ++each) {
                lots.insert(lots.end(), random_.percent(50) ? 0 : 1U << random_.below(4), each);
            }
        }
        return lots[random_.below(lots.size())];
    }

private:
    random_source& random_;
    bool is_on_;
    std::map<choice, std::vector<std::uint64_t>> lots_;
};

} // namespace lockstep::simulation
