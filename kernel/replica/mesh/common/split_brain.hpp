// Two complete disks have diverged, and one has to be overwritten. --discard-my-data decides which,
// or else the after-sb policies. A member of a replica set counts as its leader, so that a whole
// side stays or goes.
//
// The victim acts on its own verdict, which it repeats at each reconcile until it has given up its
// data.
#pragma once

#include <cstdint>

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

enum class victim : std::uint8_t { nobody, self, peer };

victim victim_of(const peer_volume& peer_device);
// This disk is the victim only because nothing was written to it, which is no split brain.
bool yields_without_changes(const peer_volume& peer_device);
victim victim_by_policy(const peer_volume& peer_device, const report& received, bool is_used_there);

// call-pri-lost-after-sb: this side loses, but has a Primary. That is demoted, or else calls the
// handler. False: the policies ask for no demotion.
bool demote_for_policy(peer_volume& peer_device);
// Under rr-conflict retry-connect, a Primary that has written nothing yields to the side that has,
// once it is demoted. False: that is not the case here.
bool wait_for_demotion(peer_volume& peer_device);

void refuse_split_brain(peer_volume& peer_device);
// The victim is about to be overwritten.
void note_split_brain_solved(peer_volume& peer_device, victim loser);

} // namespace lockstep::replica::mesh
