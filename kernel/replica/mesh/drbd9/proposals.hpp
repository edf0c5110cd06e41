// What a PREPARE means to this node.
//
//   connect, disconnect, promote     meeting.hpp, links.hpp, secondary.hpp
//   verify                           between disks that are even, unless a third node is Primary
//   invalidate                       the two connect anew
//   attach                           likewise, unless one of the two is Primary
//   resize, invalidate-remote        refused
//   all else                         nothing: STATE tells of it
#pragma once

#include "kernel/replica/mesh/drbd9/terms.hpp"

namespace lockstep::replica::mesh::drbd9 {

void give_meaning(machinery& all, transaction& open);

} // namespace lockstep::replica::mesh::drbd9
