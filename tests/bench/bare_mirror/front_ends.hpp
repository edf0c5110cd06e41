// Where the writes come from.
#pragma once

#include "mirror.hpp"

namespace lockstep::bench {

// As far as libnbd needs it.
void negotiate_nbd(int client, std::uint64_t size_bytes);
// Until the client leaves.
void serve_nbd(ring& events, mirror& to, int client);
// For ever; prints the device when it is there. What is read from it is not the disk's.
[[noreturn]] void serve_ublk(ring& events, mirror& to);

} // namespace lockstep::bench
