// How connections of a mixed mesh are put off, made anew, and ended in peace.
//
// Two disks are compared when their nodes connect. So whenever two may differ, and could be made
// equal, the nodes connect anew.
#pragma once

#include "kernel/replica/mesh/drbd9/terms.hpp"

namespace lockstep::replica::mesh::drbd9 {

void connect_anew(peer& other, std::string_view why);
// The next attempt waits, longer each time.
void put_off(peer& other, std::string_view why);
// Something has changed here for which they may have waited.
void hasten_attempts(machinery& all);
void watch(peer_volume& there);

void consider_parting(peer& other, transaction& open);
void drive_link(peer& other);

} // namespace lockstep::replica::mesh::drbd9
