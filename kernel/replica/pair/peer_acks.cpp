#include "kernel/replica/pair/peer_acks.hpp"

#include <utility>

#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

peer_acks::peer_acks(peer& to) : peer_(to) {}

void peer_acks::count(app_request& write) {
    if (!peer_.is_numbered()) {
        return;
    }
    const std::uint64_t before = std::exchange(position_, position_ + write.sectors());
    write.at[peer_.id].position = position_;
    if (std::exchange(counted_in_, write.target->number) != write.target->number) {
        peer_.link.send(channel::data, wire::whole_resource, wire::command::dagtag,
                        wire::dagtag{before});
    }
}

void peer_acks::link_lost() {
    lose_count();
    acknowledged_ = noted_.position = position_;
}

// The peer drops the connection for a position that it does not know.
void peer_acks::note_stable(const app_request& write) {
    const peer_half& half = write.at[peer_.id];
    if (half.position <= noted_.position || half.net == net_part::failed) {
        return;
    }
    const bool is_here = write.local == local_part::pending || write.local == local_part::done;
    noted_ = {wire::mask_of(peer_.node_ids->peer) |
                  (is_here ? wire::mask_of(peer_.node_ids->own) : 0),
              half.position};
}

void peer_acks::send_noted() {
    if (std::exchange(acknowledged_, noted_.position) != noted_.position) {
        peer_.link.send(channel::meta, wire::whole_resource, wire::command::peer_ack, noted_);
    }
}

} // namespace lockstep::replica
