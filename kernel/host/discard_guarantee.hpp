// What a block device returns for blocks that were discarded or never written. Linux has no
// attribute for that, and many SATA disks may return the old data later, even if a first read shows
// zeroes.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>

#include "kernel/host/mapper_table.hpp"

namespace lockstep::host {

// Ordered: a device on several others is as bad as the worst of them.
enum class freed_blocks : std::uint8_t {
    read_as_zeroes,
    are_undefined,
    // A thin pool with skip_block_zeroing: they read as zeroes until any part of their chunk is
    // written, and from then on as whatever the pool had there.
    change_when_allocated,
};

using table_reader = std::function<std::vector<mapper_target>(const std::filesystem::path&)>;

// Zeroes are guaranteed by thin pools that zero new chunks, VDO and ZFS volumes, SCSI and SATA
// disks that say so, and devices that only pass requests on to those. `device` is its directory in
// sysfs.
freed_blocks freed_blocks_of(const std::filesystem::path& device,
                             const table_reader& table_of = read_mapper_table);

// The directory in sysfs of a device number.
std::filesystem::path sysfs_directory(dev_t device);

} // namespace lockstep::host
