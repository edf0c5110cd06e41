// Each node tells each neighbour how it stands, and again whenever that has changed. A report
// replaces the one before it. Reports share their channel with data and rosters, and so are in
// order with these.
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

void update_own_report(volume& target);
void send_reports(peer& to);
void tell_of_removal(volume& target);
// False: there is no buffer for a long packet now, and all is looked at again when there may be.
bool can_send(machinery& all);

void node_report_received(peer& from, const wire::node_report& said);
void report_received(peer_volume& there, const report& said);
// The connection, or the peer's volume, is gone.
void forget_reports(peer_volume& there, state::connection next);

} // namespace lockstep::replica::mesh
