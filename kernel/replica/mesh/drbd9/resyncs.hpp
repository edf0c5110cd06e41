// A resync in the language of DRBD 9.
//
//   source                                         target
//   WFBitMapS: handler; its bitmap; OUT_OF_SYNC    WFBitMapT: handler; Inconsistent; its bitmap
//     for each write                               marks for all nodes what it is about to change
//   SyncSource: writes are sent                    SyncTarget, with the generation of the source
//   Established, when the target says so           Established and UpToDate
//
// There is no word for giving up: that takes a new connection.
#pragma once

#include "kernel/replica/mesh/drbd9/terms.hpp"

namespace lockstep::replica::mesh::drbd9 {

bool is_syncing(const volume& target);
void begin_planned_resync(peer_volume& there);
void leave_resyncs_to_primary(machinery& all);
void begin_resync(peer_volume& there, sync_role own);
// What the peer's STATE says of it.
void follow_resync(peer_volume& there, connection theirs);
void drive_resync(peer_volume& there);
// A target with DRBD 9 marks what it gets for all others, until its source says who has it, too.
void peers_in_sync_received(peer_volume& from, const wire::peers_in_sync& said);
// Of a source. The target tells of no area whose last marks were cleared by a write.
void marks_cleared(peer_volume& there, std::uint64_t sector);

} // namespace lockstep::replica::mesh::drbd9
