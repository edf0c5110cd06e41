// Reads the settings of the running corosync.
#pragma once

#include "daemon/config/cluster_settings.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::corosync {

// The result is never a mixture of the settings before and after a reload.
result<cluster_settings> read_cluster_settings();

} // namespace lockstep::corosync
