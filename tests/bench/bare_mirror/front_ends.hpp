// Where the writes come from.
#pragma once

#include <string>

#include "mirror.hpp"

namespace lockstep::bench {

// Serves the Primary until it leaves.
void serve_nbd(ring& events, mirror& to, peer_link& client);
// For ever; prints the device when it is there. What is read from it is not the disk's.
[[noreturn]] void serve_ublk(ring& events, mirror& to);
// Until SIGTERM; prints the node when it is there.
[[noreturn]] void serve_loop(ring& events, mirror& to, const std::string& node);

} // namespace lockstep::bench
