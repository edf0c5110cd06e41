// What a volume has to remember of the states that it has been through, since the state itself does
// not say it: who is behind, what nobody has confirmed, what the peer may not have flushed. Each
// note is explained where it is kept, in volume.hpp and peer/peer_volume.hpp.
#pragma once

#include "kernel/replica/core/parts.hpp"
#include "kernel/state/types.hpp"

namespace lockstep::replica {

void note_change(volume& target, const state::volume_state& before,
                 const state::volume_state& after);

} // namespace lockstep::replica
