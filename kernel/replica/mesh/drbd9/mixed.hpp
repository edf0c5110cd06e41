// A mesh in which some nodes may run the in-kernel DRBD 9. All of its connections have the language
// of that, also those between two Lockstep nodes. Data path, records, votes and fencing are those
// of any mesh (../mesh/mesh.hpp); in the place of its reports stand:
//
//   transactions.hpp, proposals.hpp      changes that all nodes agree to
//   telling.hpp, hearing.hpp             generations and states
//   meeting.hpp, comparison.hpp          who syncs from whom
//   links.hpp                            when that is asked again
//   resyncs.hpp, primary.hpp, secondary.hpp
//
// A mesh becomes mixed when it meets such a node, and its disks remember that.
#pragma once

#include <string>
#include <string_view>

#include "kernel/replica/mesh/drbd9/terms.hpp"

namespace lockstep::replica::mixed {

outcome check_options(const options::net_options& net);
outcome not_with_drbd_9(std::string_view what, std::string remedy);
// Until its engine ends. All connections are made anew.
outcome begin(machinery& all);
void look(machinery& all);
// Before anything of the connection is forgotten.
void link_ends(peer& other);
void disk_attached(volume& target);
// Of a Primary that has met newer data: they are free to follow another.
void leave_peers(machinery& all);
// Ends the command when the other nodes know.
void finish_demotion(machinery& all, on_outcome done);

} // namespace lockstep::replica::mixed
