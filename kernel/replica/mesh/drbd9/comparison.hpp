// What two nodes are to do in a volume when they meet. Nothing is changed here.
//
// Beside a Primary only that one is a source, and a node is the target of one source at a time.
// Nodes that would have to do anything else wait, and do not connect.
#pragma once

#include "kernel/replica/mesh/drbd9/terms.hpp"

namespace lockstep::replica::mesh::drbd9 {

// From its SIZES, UUIDS110 and STATE.
report report_of(const peer_volume& there);
footing footing_of(const volume& target);

// By the node that has heard the other one first.
plan make_plan(const peer_volume& there);
// By the other one, if that is Lockstep too.
plan read_plan(const peer_volume& there);
// What stands against it at this node; empty if nothing does.
std::string_view local_obstacle(const peer_volume& there, sync_role own);

// The two bitmaps have all that the peer lacks.
bool bitmaps_suffice(const peer_volume& there, const report& said);
// That of the disk with data; between two without the smaller one.
std::uint64_t common_size(const volume& target, const report& said);

} // namespace lockstep::replica::mesh::drbd9
