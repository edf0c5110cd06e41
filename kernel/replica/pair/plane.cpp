#include "kernel/replica/pair/plane.hpp"

namespace lockstep::replica::pair {

const control_plane& plane() {
    static const control_plane whole{.writes = rules_for_writes(),
                                     .reads = rules_for_reads(),
                                     .disks = rules_for_disks(),
                                     .links = rules_for_links(),
                                     .states = rules_for_states(),
                                     .syncs = rules_for_syncs(),
                                     .commands = rules_for_commands(),
                                     .secondary = rules_for_secondary()};
    return whole;
}

} // namespace lockstep::replica::pair
