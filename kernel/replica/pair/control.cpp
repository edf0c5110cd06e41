#include "kernel/replica/pair/control.hpp"

#include "kernel/replica/machinery/waiting_reasons.hpp"
#include "kernel/replica/pair/invariants.hpp"

namespace lockstep::replica {

pair_control::pair_control(machinery& resource, std::function<outcome()> on_mesh_peer)
    : control_plane({pair::rules_for_writes, pair::rules_for_reads, pair::rules_for_disks,
                     pair::rules_for_links, pair::rules_for_states, pair::rules_for_syncs,
                     pair::rules_for_scrubs, pair::rules_for_commands}),
      all(resource), become_mesh(std::move(on_mesh_peer)) {}

bool pair_control::begin_round(bool) {
    reads.settle();
    return false;
}

bool pair_control::end_round() {
    handshake.settle();
    return false;
}

const char* pair_control::broken_invariant() const {
    return pair::broken_invariant(all);
}

void pair_control::send(app_request& write) {
    peer& to = peer_of(all);
    to.sent.enter_epoch(write);
    acks.count(write);
    if (to.link.up) {
        all.writes.assign_block_id(write);
    }
    to.sent.send(write, write.target->counts_here());
}

void pair_control::send_again() {
    peer_of(all).transfers.send_again([this](app_request& write) { send(write); });
}

static std::string_view most_urgent_reason(const pair_control& pair, const volume& target) {
    if (target.state.suspended_fencing && pair.fencing.superseded()) {
        return superseded_reason;
    }
    if (target.state.suspended()) {
        return suspension_reason(target, pair.fencing.asking());
    }
    return pair.reads.holds(target) ? read_lease_reason : "";
}

void pair_control::describe(resource_status& status) const {
    status.peers[only_peer].read_lease_ms = reads.in_force_ms();
    for (volume_status& shown : status.volumes) {
        const volume& target = *all.find(shown.volume);
        if (const std::string_view why = most_urgent_reason(*this, target); !why.empty()) {
            shown.waiting_for = why;
        } else if (shown.waiting_for.empty() && commands.waiting()) {
            shown.waiting_for = "waiting for the peer to answer a state change";
        }
        peer_volume_status& there = shown.at[only_peer];
        there.has_differences =
            there.out_of_sync_kib != 0 && target.disk->super.has(format::md_flag::has_differences);
    }
}

} // namespace lockstep::replica
