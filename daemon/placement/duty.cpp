#include "daemon/placement/duty.hpp"

namespace lockstep::placement {

duty duty_of(const local_situation& now) {
    const bool is_primary = now.engine_primary && (now.holds || !now.decided);
    const bool is_place = now.chosen.node == now.self && !now.must_wait;
    const bool is_elsewhere = now.is_barred || now.chosen.node.value_or(now.self) != now.self;
    duty due;
    // What was claimed is brought to its end, also if a change of the view came in between.
    const bool claimed = now.was_wanted && (now.holds || !now.decided);
    const bool is_placed = !now.resigns && (is_place || (claimed && !is_elsewhere));
    due.want_primary = !is_primary && !now.asked_to_demote && (now.asked_to_promote || is_placed);
    // The last node of a cluster has no majority, and must still stop its services in order.
    due.demote = is_primary && (now.decided ? now.asked_to_demote || is_elsewhere
                                            : now.asked_to_demote && now.leaves);
    // Cut off from the majority and from the peer it writes nothing any more, and another node may
    // be about to start the same services. With the link it is still the only one.
    const bool is_cut_off = !now.majority && !now.engine_connected;
    // Before it is recorded, who has promoted it may be about to make its file system.
    due.serve = is_primary && !due.demote && !is_cut_off && (now.recorded || now.was_served);
    return due;
}

} // namespace lockstep::placement
