#include "kernel/replica/mesh/native/verifies.hpp"

#include "kernel/replica/mesh/common/resync_steps.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"

namespace lockstep::replica::mesh::native {

bool can_compare(const peer_volume& peer_device) {
    const node_mask both = own_bit(peer_device.own) | bit_of(peer_device);
    return is_equal_at_rest(peer_device) ||
           ((state_of(peer_device.own).membership.in_step & both) == both &&
            !is_written_by_third(peer_device));
}

void drive_verifies(volume& device) {
    each_neighbour(device, [](peer_volume& each, const report& received) {
        const auto theirs = static_cast<connection>(received.to_you.replication);
        const bool is_same_run = received.to_you.run == exchange_of(each).run_id;
        const connection now = each.state.connection;
        if (now == connection::connected && theirs == connection::verify_s && !is_same_run) {
            exchange_of(each).run_id = received.to_you.run;
            if (can_compare(each)) {
                set_replication(each, connection::verify_t);
            }
        } else if (!state::is_verify(now) || each.run.finishing) {
            return;
        } else if (!can_compare(each) ||
                   (now == connection::verify_s &&
                    (theirs == now || (is_same_run && theirs != connection::verify_t)))) {
            end_run(each);
        } else if (now == connection::verify_t &&
                   (theirs != connection::verify_s || !is_same_run)) {
            each.peer.verify.finish(each);
        }
    });
}

} // namespace lockstep::replica::mesh::native
