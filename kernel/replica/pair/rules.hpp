// The pair as the data path sees it.
#pragma once

#include "kernel/replica/core/control_plane.hpp"

namespace lockstep::replica::pair {

extern const write_rules& rules_for_writes;
extern const read_rules& rules_for_reads;
extern const disk_rules& rules_for_disks;
extern const link_rules& rules_for_links;
extern const state_rules& rules_for_states;
extern const sync_rules& rules_for_syncs;
extern const scrub_rules& rules_for_scrubs;
extern const command_rules& rules_for_commands;

} // namespace lockstep::replica::pair
