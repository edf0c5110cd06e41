// Who is Primary. Each node stands behind one claim at most, until that is withdrawn or its
// connection is lost; a candidate is promoted when all its neighbours stand behind its own. So two
// Primaries have no follower in common, and at most one of them has a majority.
#pragma once

#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

void choose_leader(machinery& all);
void back_nobody(machinery& all);
void promote(machinery& all, bool force, on_outcome done);
void begin_candidacy(machinery& all);
void drive_candidacy(machinery& all);
instant patience_for(const machinery& all, state::verdict obstacle);
void end_candidacy(machinery& all, state::verdict found);
// force: requests that wait for a quorum, or for data, fail.
void demote(machinery& all, bool force, on_outcome done);
outcome requests_under_way();
// This Primary has met newer data, and serves nothing any more.
void supersede(machinery& all);
// Ends the command when all that it has changed is stored, and told.
void finish_when_stored(machinery& all, on_outcome done);

} // namespace lockstep::replica::mesh
