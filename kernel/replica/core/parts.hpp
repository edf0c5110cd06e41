// The names of the core's parts, for headers that only refer to them.
#pragma once

#include "kernel/state/transition.hpp"

namespace lockstep::replica {

class checkpoints;
class disk_management;
class helpers;
class local_disk;
class machinery;
class metadata_moves;
class peer;
class read_path;
class resource_context;
class write_path;
struct app_request;
struct peer_volume;
struct volume;

using state::connection;
using state::disk;
using state::role;
using state::state_change;
using state::verdict;

} // namespace lockstep::replica
