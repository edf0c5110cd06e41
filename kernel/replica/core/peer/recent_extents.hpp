// The extents that were written last. The writer of a remote log and its holder each feed the same
// writes into such a table, so both have the same content without a further message.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "kernel/replica/core/disk/activity_log.hpp"

namespace lockstep::replica {

class recent_extents {
public:
    struct slot {
        std::uint32_t extent = 0;
        std::uint64_t entered_by = 0; // the number of a write; 0: the slot is empty
    };

    void reset(std::uint32_t count) { slots_.assign(count, {}); }

    // Returns the number of the write that has brought this extent into the table.
    std::uint64_t enter(std::uint64_t sector, std::uint64_t number) {
        const std::uint32_t extent = activity_log::extent_of_sector(sector);
        slot& place = slots_[extent % slots_.size()];
        if (place.entered_by == 0 || place.extent != extent) {
            place = {extent, number};
        }
        return place.entered_by;
    }
    std::span<const slot> slots() const { return slots_; }

private:
    std::vector<slot> slots_;
};

} // namespace lockstep::replica
