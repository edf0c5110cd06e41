// The state of the pair's control plane: DRBD 8.4's state machine for two nodes.
#pragma once

#include "kernel/replica/core/state_table.hpp"
#include "kernel/replica/machinery/machinery.hpp"
#include "kernel/replica/pair/command_queue.hpp"
#include "kernel/replica/pair/connect_commit.hpp"
#include "kernel/replica/pair/continuity.hpp"
#include "kernel/replica/pair/facts.hpp"
#include "kernel/replica/pair/fencing.hpp"
#include "kernel/replica/pair/generations.hpp"
#include "kernel/replica/pair/leased_reads.hpp"
#include "kernel/replica/pair/numbered_reports.hpp"
#include "kernel/replica/pair/peer_acks.hpp"
#include "kernel/replica/pair/resize_commit.hpp"
#include "kernel/replica/pair/resync_control.hpp"
#include "kernel/replica/pair/size_changes.hpp"
#include "kernel/replica/pair/state_changes.hpp"
#include "kernel/replica/pair/transactions.hpp"
#include "kernel/replica/pair/volume_handshake.hpp"

namespace lockstep::replica {

// The nodes are connecting, and the peer's Outdated disk may become UpToDate when it gets our
// UUIDS.
inline bool may_catch_up(const peer_volume& there) {
    return there.state.connection == state::connection::wf_report_params && !there.lacks_it() &&
           there.own.has_disk() &&
           state::peer_may_catch_up(there.whole_state(), there.own.disk->generation(),
                                    there.own.options.fencing);
}

// A pair has one peer.
inline peer& peer_of(const resource_context& all) {
    return *all.peers.front();
}

inline peer_volume& at_peer(const volume& target) {
    return *target.at.front();
}

class pair_control final : public control_plane {
public:
    // The pair calls `on_mesh_peer` when its peer turns out to belong to a mesh.
    pair_control(machinery& resource, std::function<outcome()> on_mesh_peer);

    bool begin_round(bool is_first) override;
    bool end_round() override;
    bool acts_as_primary() const override { return all.common.role == state::role::primary; }
    void describe(resource_status& status) const override;
    const char* broken_invariant() const override;

    // What all volumes share, of this node and of the peer.
    state::volume_state common_state() const { return {all.common, peer_of(all).common}; }
    void send(app_request& write);
    // See transfer_log::send_again().
    void send_again();

    // A Primary with superseded data is being demoted, so its suspended requests will never be
    // written.
    bool fails_all() const { return all.demoting() && fencing.superseded(); }
    // I/O has to be suspended until current data are reachable again.
    bool awaits_data() const {
        return all.resource_options.on_no_data_accessible == options::on_no_data::suspend_io &&
               any_volume(all, [](const volume& each) {
                   return at_peer(each).whole_state().primary_without_data();
               });
    }

    machinery& all;
    const std::function<outcome()> become_mesh;
    state_table<pair::volume_facts> volumes;
    state_table<pair::peer_volume_facts> peer_volumes;
    replica::continuity continuity{all};
    state_changes states{all};
    replica::generations generations{all};
    replica::fencing fencing{all};
    size_changes sizes{all};
    command_queue commands{all};
    volume_handshake handshake{peer_of(all)};
    resync_control resyncs{peer_of(all)};
    leased_reads reads{peer_of(all)};
    unsigned promotions = 0; // under way
    // The role is Secondary already, and the superblocks are being written.
    unsigned unstored_demotions = 0;
    // Commands that ask a Primary to let this node go as Outdated. While there is one, no disk
    // stores that it is current: the Primary may have agreed, and write alone.
    unsigned leaving_outdated = 0;
    // These have work only in the DRBD 9 protocol.
    pair_transactions commits{peer_of(all)};
    connect_commit connecting{peer_of(all)};
    resize_commit resizes{peer_of(all)};
    numbered_reports reports{peer_of(all)};
    peer_acks acks{peer_of(all)};
};

// Also after a mesh has replaced the pair, for the callbacks that the pair has left.
inline pair_control& pair_of(const resource_context& all) {
    return static_cast<pair_control&>(*all.first_plane);
}

inline pair::volume_facts& notes(const volume& target) {
    return pair_of(target.context).volumes[target];
}

inline pair::peer_volume_facts& notes(const peer_volume& there) {
    return pair_of(there.peer.context).peer_volumes[there];
}

inline pair::run_facts& run_notes(const peer_volume& there) {
    pair::run_facts& run = notes(there).run;
    return run.serial == there.run.serial ? run : run = {.serial = there.run.serial};
}

// A disk that is Negotiating counts as what it will be without a resync.
inline disk own_disk_state(const volume& target) {
    return target.state.disk == disk::negotiating ? notes(target).negotiated_disk
                                                  : target.state.disk;
}

inline state::generation generation_in(const wire::uuids& said) {
    return {said.current, said.bitmap, {said.history1, said.history2}};
}
inline wire::uuids with_generation(const state::generation& value, const wire::uuids& rest = {}) {
    return {value.current,    value.bitmap,  value.history[0],
            value.history[1], rest.bits_set, rest.flags};
}

// None of this node's marks stands for an acknowledged write: replica_record::is_idle.
inline bool has_no_own_changes(const peer_volume& there) {
    return notes(there.own).generation_is_idle || notes(there).marked_by_command;
}

} // namespace lockstep::replica
