// Gathers what status shows from the mechanisms.
#pragma once

#include "kernel/replica/api/status.hpp"
#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

resource_status view_status(const machinery& all);

} // namespace lockstep::replica
