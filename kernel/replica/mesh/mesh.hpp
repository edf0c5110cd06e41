// A resource with more than one peer, or with a quorum. It has the data path of a pair, and rules
// of its own for who writes to whom and who syncs from whom.
//
// Nodes tell each other how they stand (reports.hpp), and each concludes from the latest reports
// what it has to do, however they came about:
//
//     election.hpp    who is Primary
//     leader.hpp      whom it writes to, and when requests may run
//     follower.hpp    the other side of that
//     standing.hpp    what the disk of any other node is worth
//     resyncs.hpp     how it catches up
//   peer_fencing.hpp, split_brain.hpp   for those who do without a quorum
//
// invariants.hpp has the rules about one node's state. These rules span nodes and disks:
//   - Where two disks differ, one of them has that in its bitmap for the other, or in its activity
//     log. So any disk can be synced from any other, and generations only choose the direction.
//   - A completed write is on each usable disk of the generation under which it completed. Under
//     the protocols A and B it may be on its way there: see `trails` in terms.hpp.
//   - A report says nothing that is not stored.
#pragma once

#include "kernel/options/topology.hpp"
#include "kernel/replica/mesh/facts.hpp"

namespace lockstep::replica::mesh {

// What keeps these options from being used in a mesh.
outcome check_options(const options::net_options& net,
                      options::topology in = options::topology::mesh);
outcome check_options(const options::disk_options& options,
                      options::topology in = options::topology::mesh);

void drive_commands(machinery& all);

// In the place of state_changes: the rules of a pair do not apply.
void set_disk(volume& target, state::disk next);
void set_state(peer_volume& there, state::peer_part next);
void set_replication(peer_volume& there, state::connection next);
void set_common(machinery& all, const state::own_part& next);

} // namespace lockstep::replica::mesh
