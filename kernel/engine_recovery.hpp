// What an engine leaves for the one that takes its place, and how that one gets there; see
// kernel/replica/pair/recovery.hpp for why it may.
//
// The note is the resource's status as drbdsetup gets it, which any later version reads. It is true
// at every moment: written at each change, and not there while no engine could go on.
#pragma once

#include <string>
#include <vector>

#include "kernel/base/error.hpp"
#include "kernel/control/protocol/request.hpp"
#include "kernel/control/protocol/snapshot.hpp"
#include "kernel/replica/resource.hpp"

namespace lockstep::engine {

std::string recovery_note(const control::snapshot& now);
result<control::snapshot> read_recovery_note(const std::string& text);

// What the replica does not know to be in the way; empty: nothing.
std::string obstacle_of_volumes(const control::snapshot& now);

// Waits until the disks have ended what the dead engine had begun, and does what drbdadm does
// before an attach. Blocks.
result<> prepare_disks(const control::snapshot& before, const std::string& drbdmeta);

// The commands that give a new engine the same volumes and disks; and the same peers.
std::vector<control::request> requests_for_volumes(const control::snapshot& before);
std::vector<control::request> requests_for_peers(const control::snapshot& before);
replica::per_peer<replica::recovery_facts> facts_of(const control::snapshot& before);

} // namespace lockstep::engine
