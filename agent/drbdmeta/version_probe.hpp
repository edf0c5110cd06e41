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

} // namespace lockstep::drbdmeta
