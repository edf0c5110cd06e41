// What a volume has to remember of the states that it has been through, since the state itself does
// not say it: who is behind, what nobody has confirmed, what the peer may not have flushed. Each
// note is explained where it is kept, in facts.hpp.
#pragma once

#include "kernel/replica/core/parts.hpp"
#include "kernel/state/types.hpp"

namespace lockstep::replica {

void note_change(volume& target, const state::volume_state& before,
                 const state::volume_state& after);

// The peer has read or written this volume, so its handler has accepted the disk.
void note_use_by_peer(const volume& target);

} // namespace lockstep::replica
