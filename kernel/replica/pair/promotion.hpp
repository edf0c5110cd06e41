// Becoming Primary, becoming Secondary, and leaving the peer in peace. Each may need the peer's
// consent, the fence-peer handler, or both.
#pragma once

#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

// `done` hears of success when the generation identifiers are on disk.
void promote(machinery& all, bool force, on_outcome done);
// force: what is frozen for want of an answer about the peer does not wait for that, and fails.
void demote(machinery& all, bool force, on_outcome done);
void disconnect_politely(machinery& all, on_outcome done);
// Connects with these settings. The resource stands alone.
outcome begin_connecting(machinery& all, const options::net_options& net);
// DRBD 9 compares disks when it connects, and never answers who attaches one later.
void meet_again(machinery& all);

} // namespace lockstep::replica
