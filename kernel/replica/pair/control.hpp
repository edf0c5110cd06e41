// The state of the pair's control plane: DRBD 8.4's state machine for two nodes.
#pragma once

#include "kernel/replica/machinery.hpp"
#include "kernel/replica/pair/command_queue.hpp"
#include "kernel/replica/pair/connect_commit.hpp"
#include "kernel/replica/pair/continuity.hpp"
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

// None of this node's marks stands for an acknowledged write: replica_record::is_idle.
inline bool has_no_own_changes(const peer_volume& there) {
    return there.own.pair->generation_is_idle || there.pair->marked_by_command;
}

// The nodes are connecting, and the peer's Outdated disk may become UpToDate when it gets our
// UUIDS.
inline bool may_catch_up(const peer_volume& there) {
    return there.state.connection == state::connection::wf_report_params && !there.lacks_it() &&
           there.own.has_disk() &&
           state::peer_may_catch_up(there.whole_state(), there.own.disk->generation(),
                                    there.own.options.fencing);
}

struct pair_control {
    explicit pair_control(machinery& resource) : all(resource) {}

    // A Primary with superseded data is being demoted, so its suspended requests will never be
    // written.
    bool fails_all() const { return all.demoting() && fencing.superseded(); }
    // I/O has to be suspended until current data are reachable again.
    bool awaits_data() const {
        return all.resource_options.on_no_data_accessible == options::on_no_data::suspend_io &&
               std::ranges::any_of(all.volumes, [](const auto& entry) {
                   return entry.second->at_peer.whole_state().primary_without_data();
               });
    }

    machinery& all;
    replica::continuity continuity{all};
    state_changes states{all};
    replica::generations generations{all};
    replica::fencing fencing{all};
    size_changes sizes{all};
    command_queue commands{all};
    volume_handshake handshake{all.peer};
    resync_control resyncs{all.peer};
    leased_reads reads{all.peer};
    unsigned promotions = 0;                 // under way
    std::uint64_t first_handler_of_mesh = 0; // after the change to a mesh

    // These have work only in the DRBD 9 protocol.
    pair_transactions commits{all.peer};
    connect_commit connecting{all.peer};
    resize_commit resizes{all.peer};
    numbered_reports reports{all.peer};
    peer_acks acks{all.peer};
};

} // namespace lockstep::replica
