// Whether a block device guarantees zeroes after a discard. Linux has no attribute for that, and
// many SATA disks may return the old data later, even if a first read shows zeroes.
#pragma once

#include <filesystem>

namespace lockstep::host {

// True for thin and VDO volumes of LVM, ZFS volumes, SCSI and SATA disks that say so, and devices
// that lie only on those. `device` is its directory in sysfs.
bool discards_to_zeroes(const std::filesystem::path& device);

} // namespace lockstep::host
