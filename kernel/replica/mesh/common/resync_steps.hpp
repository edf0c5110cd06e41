// The steps of a resync that both protocols share. A run is a resync or a verify.
#pragma once

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

// Each includes the states in which the resync is being prepared.
bool is_source(const peer_volume& peer_device);
bool is_target(const peer_volume& peer_device);
bool is_target(const volume& device);

void end_run(peer_volume& peer_device);
void end_runs(volume& device);

// Wraps the completion of a step. It calls `then` only if the run is still the same.
template <class Then>
auto resuming(peer_volume& peer_device, Then then) {
    state_of(peer_device).step = step::busy;
    return peer_device.while_present(
        [run = peer_device.syncs_ended, then](peer_volume& found, auto result) {
            if (found.syncs_ended == run) {
                then(found, result);
                schedule_of(found).changed();
            }
        });
}

// The run enters the step `next` if the handler agrees.
void ask_handler(peer_volume& peer_device, const char* name, step next);
// The target marks for all nodes what it is about to change, and then requests blocks.
void start_fetching(peer_volume& source);
void call_after_resync(peer_volume& source);

} // namespace lockstep::replica::mesh
