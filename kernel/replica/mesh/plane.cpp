#include "kernel/replica/mesh/plane.hpp"

namespace lockstep::replica::mesh {

const control_plane& plane() {
    static const control_plane whole{.writes = rules_for_writes(),
                                     .reads = rules_for_reads(),
                                     .disks = rules_for_disks(),
                                     .links = rules_for_links(),
                                     .states = rules_for_states(),
                                     .syncs = rules_for_syncs(),
                                     .commands = rules_for_commands(),
                                     .secondary = rules_for_secondary(),
                                     .identifies_peers = true,
                                     .secondary_logs_writes = true,
                                     .orders_all_writes = true,
                                     .ends_runs_online = true,
                                     .retries_failed_blocks = true};
    return whole;
}

} // namespace lockstep::replica::mesh
