// The limit of open descriptors. A failover takes about eight for each resource, so the daemon
// needs more than the usual 1024. Its children keep the original limit, because a program that uses
// select(2) fails with higher descriptors.
#pragma once

#include "kernel/base/error.hpp"

namespace lockstep::daemon {

// Up to the hard limit.
result<> raise_descriptor_limit();

// For a child: returns to the limit from before the raise.
void restore_descriptor_limit();

} // namespace lockstep::daemon
