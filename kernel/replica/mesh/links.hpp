// The connections of a mesh: how one is made, lost, and given up.
//
// With quorum or fencing a Secondary that parts from its Primary in peace stores before that it is
// Outdated. Then its vote is missed by nobody, and the nodes can be stopped one by one down to the
// last.
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

outcome connect(peer& to, const options::net_options& net);
// Of all volumes; up to WFReportParams, which says that the two talk.
void set_connection(peer& to, state::connection next);
// They try again, unless they were about to part.
void drop_link(peer& to, state::connection why, std::string_view reason);
void stand_alone(peer& to, std::string_view reason, parting how);
// The same when the peer has been told all that there is to say.
void part(peer& from, std::string_view reason, parting how);
void disconnect(peer& from, on_outcome done);

void peer_parts(peer& other);
void drive_parting(peer& from);
bool parting_outdates(const peer& other);
bool leaves_outdated(const machinery& all);

// Applies rr-conflict. A superseded Primary cannot vote, so while connected it blocks promotions.
void leave_as_superseded(peer_volume& there);

} // namespace lockstep::replica::mesh
