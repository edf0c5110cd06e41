// The rules that the state of a pair obeys between events.
#pragma once

#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {} // namespace lockstep::replica

namespace lockstep::replica::pair {

// Returns the first rule that is broken, or null.
const char* broken_invariant(const machinery& resource);
// The same for the cheap rules that no peer can break. A running engine checks these after each
// change of state.
const char* broken_local_invariant(const machinery& resource);

} // namespace lockstep::replica::pair
