// Which version the metadata on a disk are of, before anything is said about them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "agent/drbdmeta/command_line.hpp"

namespace lockstep::drbdmeta {

// The number of the peer's record, if they are of v09: in their place, or where that was before the
// disk has grown. What goes wrong is not told: the command meets it again.
std::optional<std::uint32_t> peer_if_v09(const invocation& call, std::optional<unsigned> minor);

// Whether the end of that disk holds a superblock of DRBD, also while an engine uses it. libblkid
// misses one whose padding is not zero, and one on a disk whose size is no multiple of 4096 bytes.
bool has_internal_metadata(const std::string& disk);

struct metadata_summary {
    bool is_v09 = false;
    std::uint64_t agreed_sectors = 0;     // the size of the device
    result<std::uint64_t> usable_sectors; // its largest size on these disks
    std::uint32_t peers = 1;              // its bitmap slots
    std::uint64_t device_uuid = 0;
};

// None if there is no superblock at that place. An engine may use the disks meanwhile. With
// `minor`, it also looks where the superblock was before the disk has grown.
std::optional<metadata_summary> summary_of(const std::string& disk, const std::string& meta_disk,
                                           format::placement where,
                                           std::optional<unsigned> minor = {});

} // namespace lockstep::drbdmeta
