#include "kernel/replica/mesh/native/disconnects.hpp"

#include <utility>

#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/quorum.hpp"

namespace lockstep::replica::mesh::native {

static void note_left_outdated(peer_volume& peer_device) {
    volume& device = peer_device.own;
    fencing& fence = node_of(device).fencing;
    leader_volume* const led = led_volume(device);
    const node_mask left = bit_of(peer_device) & led_set(device).recipients();
    state_of(device).left_outdated.set(state_of(device).left_outdated | left);
    // A disk that is detached has not stored that it is Outdated.
    const auto& received = state_of(peer_device).received;
    const bool stays_outdated =
        led != nullptr && received && has_disk(*received) &&
        (led->set.service() == service::runs || (left != 0 && !may_have_caught_up(device)));
    fence.set_shown_as_fenced(peer_device, stays_outdated);
    if (stays_outdated) {
        fence.spare(peer_device, *led);
    }
}

void drive_disconnect(peer& remote) {
    peer_state& known = state_of(remote);
    // A superseded Primary has stayed away until its demotion.
    const bool may_connect = known.reconnect.not_before == never
                                 ? !is_superseded(remote)
                                 : known.reconnect.is_put_off &&
                                       schedule_of(remote).has_come(known.reconnect.not_before);
    if (may_connect && std::exchange(known.reconnect, {}).is_put_off) {
        remote.sockets.open_link(remote.net);
    }
    const bool is_agreed = known.received && known.received->parts;
    if (is_agreed && known.received->leaves_outdated && has_same_vote(remote)) {
        remote.each_volume(note_left_outdated);
    }
    const bool owes_answer = is_our_leader(remote) && leaves_outdated(remote.all);
    if ((is_agreed && !owes_answer) || schedule_of(remote).has_come(known.disconnects_at)) {
        drop_link(remote, connection::tear_down, {});
    }
}

} // namespace lockstep::replica::mesh::native
