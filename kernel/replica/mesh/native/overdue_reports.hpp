// A node reports only what it has stored. If its disk hangs when it leaves a replica set, its last
// report keeps naming that set, and its neighbours would wait for it for ever: they could elect no
// leader, and serve no read. They drop the connection instead. The node connects again, but has no
// vote and no disk state until it can report.
//
//     the leader has already continued without it    after timeout
//     otherwise                                      after timeout x ko-count, as the leader would
#pragma once

#include "kernel/replica/mesh/native/protocol.hpp"

namespace lockstep::replica::mesh::native {

// The peer has withdrawn its vote, and so has left its replica sets.
void expect_new_reports(peer& remote);
void drop_overdue_peers(volume& device);
// A report is missing, and will either arrive or end its connection.
bool awaits_report(const machinery& resource);

} // namespace lockstep::replica::mesh::native
