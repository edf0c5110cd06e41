// What is told of a disk that was lost: since when, why it came to that, and how to get it back.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "daemon/lockstepd/engines/disk_losses.hpp"

namespace lockstep::daemon {

struct disk_report {
    std::string resource;
    std::uint32_t volume = 0;
    std::string disk;   // DRBD's word for its state
    std::string since;  // 2026-12-18T15:02:11+0100; empty: before this daemon began
    std::string policy; // on-io-error of drbd.conf

    std::string sentence() const;
};

// Without those that drbd.conf gives no disk on this node.
std::vector<disk_report> reports_of(const std::vector<engines::disk_loss>& lost,
                                    const std::string& config_file, const std::string& node_name);

} // namespace lockstep::daemon
