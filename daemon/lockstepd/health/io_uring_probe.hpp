// A running engine keeps its ring when io_uring is disabled, so only the next start would fail.
#pragma once

#include <optional>

#include "daemon/supervision/messages.hpp"

namespace lockstep::probes {

// None: the kernel would let this process create a ring.
std::optional<supervision::fault> io_uring_warning();

} // namespace lockstep::probes
