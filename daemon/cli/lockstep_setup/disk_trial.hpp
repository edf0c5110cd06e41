// What a change of drbd.conf would do to the disks of this node. It only reads them.
#pragma once

#include <cstdint>
#include <vector>

#include "agent/config/tree.hpp"
#include "kernel/base/error.hpp"
#include "kernel/format/geometry.hpp"

namespace lockstep::daemon {

format::placement placement_of(const config::volume& volume);

// The size of the device that the volume's metadata record; 0 if they cannot be read.
std::uint64_t agreed_sectors(const config::volume& volume);

// Fails if an engine could not attach `wanted` for a device of that size. `running` is what the
// engine has of this volume now, and may be null.
result<> try_disk(const config::volume& wanted, const config::volume* running,
                  std::uint64_t device_sectors);

// Fails if the option size of any host would make this volume smaller than it is.
result<> check_no_shrink(const config::document& all, const config::resource& resource,
                         unsigned volume, std::uint64_t device_sectors);

} // namespace lockstep::daemon
