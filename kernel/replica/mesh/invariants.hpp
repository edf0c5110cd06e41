// The rules that the state of a mesh obeys between events. Each function returns the first rule
// that is broken, or null.
#pragma once

namespace lockstep::replica {
class machinery;
} // namespace lockstep::replica

namespace lockstep::replica::mesh {

// The rules about roles and votes. They are cheap, so the engine checks them after each change.
const char* broken_role_invariant(const machinery& resource);
// All rules, for the simulator.
const char* broken_invariant(const machinery& resource);

} // namespace lockstep::replica::mesh
