#include "kernel/replica/pair/recovery.hpp"

#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

namespace {

// That the peer is out holds only where somebody has said so since the two have parted.
disk peer_disk_after(const state::volume_state& before) {
    const bool is_settled = before.connection < connection::connected && !before.suspended_fencing;
    return is_settled ? before.peer_disk : disk::unknown;
}

void restore_volume(volume& target, const state::volume_state& before) {
    const auto wanted = change_to(disk::up_to_date)
                            .with_peer(peer_disk_after(before))
                            .with_paused_user(before.sync_paused_user)
                            .with_suspended_user(before.suspended_user);
    force_state(target, wanted);
}

// As at the loss of a link: while I/O is frozen it is open whether the two go apart.
void restore_generation(machinery& all, volume& target) {
    local_disk& own = *target.disk;
    own.set_generation(state::with_role(own.generation(), role::primary));
    notes(target).effective_generation = own.super.uuids.current;
    notes(target).new_generation_due = own.generation().bitmap == 0;
    if (notes(target).new_generation_due && !all.common.suspended()) {
        pair_of(all).generations.make_new(target);
    }
}

} // namespace

std::string_view recovery_obstacle(const machinery& all) {
    if (pair_of(all).fencing.superseded()) {
        return "the peer has newer data";
    }
    if (peer_of(all).net.allow_two_primaries) {
        return "the other node may be Primary as well";
    }
    // What only the peer's cache has is kept in the memory of this engine.
    const bool has_all = all_volumes(all, [](const volume& each) {
        return each.has_disk(disk::up_to_date) && !each.has_lost_writes;
    });
    return has_all && !all.common.suspended_no_data ? "" : "a local disk is not UpToDate";
}

void recover_primary(machinery& all, const per_peer<recovery_facts>& peers) {
    const recovery_facts& before = peers[only_peer];
    peer_of(all).link.serial = before.link;
    peer_of(all).parted = before.parted;
    for (auto& [number, each] : all.volumes) {
        restore_volume(*each, before.states.at(number));
    }
    force_state(all, change_to(role::primary));
    for (auto& [number, each] : all.volumes) {
        restore_generation(all, *each);
    }
    pair_of(all).generations.store_all();
    pair_of(all).fencing.engine_replaced();
}

} // namespace lockstep::replica
