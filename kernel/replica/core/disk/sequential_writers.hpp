// Recognizes the writers that move through a volume in order, so that the activity log can enter
// their next extents before they arrive.
#pragma once

#include <array>
#include <cstdint>

namespace lockstep::replica {

class sequential_writers {
public:
    // True: this write continues a run of at least 1 MiB.
    bool continues(std::uint64_t sector, std::uint64_t sectors) {
        for (run& each : runs_) {
            if (each.end != 0 && sector + gap_sectors >= each.end &&
                sector <= each.end + gap_sectors) {
                each.end = sector + sectors;
                return each.end >= each.start + least_run_sectors;
            }
        }
        runs_.at(next_++ % runs_.size()) = {sector, sector + sectors};
        return false;
    }

private:
    // A log rewrites its last block, and a file system leaves small holes.
    static constexpr std::uint64_t gap_sectors = 128;
    static constexpr std::uint64_t least_run_sectors = 2048;

    struct run {
        std::uint64_t start = 0;
        std::uint64_t end = 0;
    };
    std::array<run, 8> runs_{};
    std::uint8_t next_ = 0;
};

} // namespace lockstep::replica
