#include "kernel/replica/mesh/common/verifies.hpp"

namespace lockstep::replica::mesh {

outcome may_verify(const peer_volume& peer_device) {
    if (peer_device.peer.net.verify_alg.empty()) {
        return outcome_of(verdict::no_verify_algorithm);
    }
    if (peer_device.state.connection != connection::connected) {
        return outcome_of(peer_device.connected() ? verdict::resync_running
                                                  : verdict::need_connection);
    }
    if (is_written_by_third(peer_device)) {
        return refused(code_invalid,
                       "two Secondaries can't be compared while a third node is Primary",
                       "verify on the Primary");
    }
    if (!protocol_of(peer_device).can_compare(peer_device)) {
        return outcome_of(verdict::no_up_to_date_disk);
    }
    return peer_device.own.resizing ? outcome_of(verdict::in_transient_state) : outcome{};
}

// The command waits for the metadata, because the report of the verify precedes its first request.
void start_verify(peer_volume& peer_device, const on_outcome& done) {
    node_of(peer_device)
        .pending.add([&remote = peer_device.peer, number = peer_device.number, done] {
            peer_volume* const found = remote.find(number);
            if (found != nullptr && !state_of(found->own).stored.is_current()) {
                return false;
            }
            const outcome judged = found != nullptr ? may_verify(*found) : no_such_volume();
            if (found != nullptr && judged.ok) {
                return protocol_of(remote).begin_verify(*found, done);
            }
            remote.all.defer([done, judged] { done(judged); });
            return true;
        });
}

} // namespace lockstep::replica::mesh
