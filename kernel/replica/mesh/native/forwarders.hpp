// The role changes of a forwarder; see ../common/forwarding.hpp. When its leader is demoted or
// lost, a forwarder stands for election under the usual rules of quorum and fencing.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

// Makes a candidate a forwarder, and a forwarder without a leader a candidate.
void drive_forwarder(machinery& resource);
// For a leader's demotion: `done` waits until a forwarder leads, so that `down` can follow.
on_outcome after_handover(machinery& resource, on_outcome done);

} // namespace lockstep::replica::mesh::native
