// Promotion, demotion and the loss of the leadership. The protocol decides when a candidate has
// won, and tells the peers.
#pragma once

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

void promote(machinery& resource, bool force, on_outcome done);
void begin_candidacy(machinery& resource);
// How long a candidate waits for this obstacle to pass.
instant patience_for(const machinery& resource, state::verdict obstacle);
// The candidate becomes the leader if the verdict is `success`.
void end_candidacy(machinery& resource, state::verdict result);
// The local disk is UpToDate, or a neighbour's is and nobody knows a later generation.
bool reaches_data(const volume& device);

// A forced demotion fails the requests that wait for a quorum or for data.
void demote(machinery& resource, bool force, on_outcome done);
// The last step of protocol::step_down().
void become_secondary(machinery& resource);
// The leader has met newer data. In other roles this does nothing.
void supersede(machinery& resource);

// A leader's demotion waits so long for a forwarder to take over, and a forwarder's for its
// requests.
constexpr instant handover_wait_max = seconds(10);
// Tells the log and the host that a forwarder's role has changed.
void announce_forwarder_role(machinery& resource);
// This node or a neighbour is a forwarder.
bool has_forwarder(const machinery& resource);

} // namespace lockstep::replica::mesh
