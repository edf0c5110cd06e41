// How a connection of a mesh is made, lost and given up.
//
// With quorum or fencing, a Secondary that disconnects gracefully from its leader first stores that
// it is Outdated. Nobody then misses its vote, so the nodes can be stopped one by one.
#pragma once

#include <string_view>

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

outcome connect(peer& remote, const options::net_options& net);
// Sets the connection state of all volumes, up to WFReportParams.
void set_connection(peer& remote, connection next);
// The connection, or the peer's volume, is gone.
void forget_reports(peer_volume& peer_device, connection next);

// The nodes connect again, unless they were disconnecting.
void drop_link(peer& remote, connection why, std::string_view reason);
void stand_alone(peer& remote, std::string_view reason, parting how);
// The node stands alone when the peer has received its last reports.
void begin_disconnect(peer& remote, std::string_view reason, parting how);
// The peer has begun a graceful disconnect.
void accept_disconnect(peer& remote);
// The command `disconnect`.
void disconnect(peer& remote, on_outcome done);
// Applies rr-conflict. A superseded Primary cannot vote, so while connected it blocks promotions.
void leave_as_superseded(peer_volume& peer_device);

bool disconnect_outdates(const peer& remote);
// This node is disconnecting from its leader, and becomes Outdated by that.
bool leaves_outdated(const machinery& resource);
// A connection that was closed on purpose has not returned yet.
bool expects_peer(machinery& resource);

} // namespace lockstep::replica::mesh
