// Asks an engine for the proof on which the lease of a service address rests.
#pragma once

#include <string>

namespace lockstep::daemon {

// True proves that no other node had been promoted when the call began. It takes a second at most.
bool is_still_primary(const std::string& resource);

} // namespace lockstep::daemon
