// How a backing disk wants requests to be aligned. /dev/drbdN passes that on, so that mkfs can use
// it.
#pragma once

#include <cstdint>
#include <string>

namespace lockstep::device {

struct disk_topology {
    std::uint32_t physical_block_bytes = 0; // 0 in each: unknown
    std::uint32_t minimum_io_bytes = 0;
    std::uint32_t optimal_io_bytes = 0;
    bool is_rotational = false;
};

// This reads only sysfs, so a hung disk does not delay it.
disk_topology topology_of(const std::string& disk);

} // namespace lockstep::device
