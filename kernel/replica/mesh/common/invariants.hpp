// The rules that the state of a mesh obeys between events, where its types cannot express them.
// The simulator checks them after each event, and those of the protocol too.
#pragma once

namespace lockstep::replica::mesh {

class node;

// Returns the first rule that is broken, or null.
const char* broken_invariant(node& self);

} // namespace lockstep::replica::mesh
