#include "kernel/replica/pair/peer_acks.hpp"

#include <utility>

#include "kernel/replica/machinery.hpp"

namespace lockstep::replica {

peer_acks::peer_acks(peer& to) : peer_(to), all_(to.all) {}

void peer_acks::count(app_request& write) {
    if (!peer_.is_numbered() || all_.mesh) {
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

void peer_acks::confirmed(const wire::confirm_stable& writes) {
    const app_request* const youngest = all_.writes.find(writes.youngest_block_id);
    if (youngest == nullptr || youngest->at[peer_.id].of == nullptr ||
        writes.count > youngest->at[peer_.id].of->writes - youngest->at[peer_.id].of->confirmed) {
        peer_.drop_link(state::connection::protocol_error,
                        "CONFIRM_STABLE for writes that are not under way");
        return;
    }
    youngest->at[peer_.id].of->confirmed += writes.count;
    if (all_.mesh) {
        peer_.mesh.stable_through = youngest->position;
        all_.hurry_peers();
        return;
    }
    note_stable(*youngest);
    send_noted();
}

} // namespace lockstep::replica
