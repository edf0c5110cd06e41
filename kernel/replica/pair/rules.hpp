// The pair as the data path sees it.
#pragma once

#include "kernel/replica/core/control_plane.hpp"

namespace lockstep::replica::pair {

const write_rules& rules_for_writes();
const read_rules& rules_for_reads();
const secondary_rules& rules_for_secondary();
const disk_rules& rules_for_disks();
const link_rules& rules_for_links();
const state_rules& rules_for_states();
const sync_rules& rules_for_syncs();
const scrub_rules& rules_for_scrubs();
const command_rules& rules_for_commands();

} // namespace lockstep::replica::pair
