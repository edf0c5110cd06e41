// The log line for a state change, in DRBD's form.
#pragma once

#include "kernel/replica/core/volume.hpp"

namespace lockstep::replica {

void log_change(const peer_volume& target, const state::volume_state& before,
                const state::volume_state& after);

} // namespace lockstep::replica
