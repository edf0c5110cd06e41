// Each node reports its state to each peer, and again whenever that has changed. A report replaces
// the one before it. Reports share their channel with data and replica sets, and so are in order
// with these.
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

void send_reports(peer& remote);
void report_removal(volume& device);

void node_report_received(peer& sender, const wire::node_report& received);
void report_received(peer_volume& sender, const report& received);

} // namespace lockstep::replica::mesh::native
