// The commands and packets that start or feed a scrub. A resource runs one job at a time.
#pragma once

#include "kernel/replica/core/scrub/job.hpp"

namespace lockstep::replica::scrub {

void start(volume& target, const task& what, on_scrubbed done);
// invalidate --reset-bitmap=no in a connected pair. Like a resync, the repair outlasts the command.
outcome overwrite_own_marked_blocks(peer_volume& from);

void request_received(peer_volume& from, const wire::scrub_request& asked);
void reply_received(peer_volume& from, const wire::scrub_reply& reply);
void data_received(peer_volume& from, const wire::data_header& head, buffer_ref block);
// Copies the marked blocks to the disk of the loser.
void overwrite_marked_blocks(volume& target, task::side loser);

} // namespace lockstep::replica::scrub
