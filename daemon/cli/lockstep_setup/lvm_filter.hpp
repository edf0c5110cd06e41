// A volume group on a replicated device is also visible on its backing disk. If LVM activates it
// there, writes bypass the replication.
#pragma once

#include "daemon/cli/doctor/finding.hpp"
#include "daemon/cli/doctor/setup.hpp"

namespace lockstep::daemon {

// Warns of each backing disk of this node that holds a physical volume, and that LVM scans.
void check_lvm_filter(const doctor::setup& all, doctor::findings& into);

} // namespace lockstep::daemon
