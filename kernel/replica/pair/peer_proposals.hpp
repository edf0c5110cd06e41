// What a PREPARE of the peer asks for, and when that takes effect here.
//
//     connect; resize                      connect_commit.hpp; resize_commit.hpp
//     nothing; attach                      never: what matters of a new disk its STATE says
//     demotion; resync of what is marked   at the COMMIT
//     all that 8.4 asks for as well        before our YES
//
// The last row makes a YES as good as the answer of 8.4: nothing can come between it and the
// change, and a disk that is to be Outdated has stored that. With no third node to object, the rare
// ABORT after it ends the connection.
#pragma once

#include "kernel/replica/core/parts.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

// Sees to it that the transaction is answered.
void consider_proposal(peer& from, const wire::header& head, const wire::twopc_request& request);

} // namespace lockstep::replica
