// Peers come and go while the resource runs. An object for one stays, and is used again.
#include <fmt/format.h>

#include "kernel/replica/assembly.hpp"
#include "kernel/replica/mesh/common/records.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/plane.hpp"
#include "kernel/replica/resource.hpp"

namespace lockstep::replica {

static peer* peer_with_id(const machinery& all, std::optional<std::uint32_t> node_id) {
    const auto found = std::ranges::find_if(all.peers, [node_id](const peer* each) {
        return each->node_ids ? each->node_ids->peer == node_id : !node_id;
    });
    return found != all.peers.end() ? *found : nullptr;
}

static peer& unused_peer(machinery& all) {
    peer* const found = peer_with_id(all, std::nullopt);
    return found != nullptr ? *found : all.add_peer();
}

// A running pair can get its id later, on its way to a mesh.
outcome resource::set_node_id(std::uint32_t own) {
    const auto cannot_take_id = [own](const volume& each) {
        if (!each.has_disk() || !each.disk->stored_form().is_v09()) {
            return true;
        }
        const std::int32_t stored = each.disk->stored_form().records().node_id;
        return stored >= 0 && std::cmp_not_equal(stored, own);
    };
    if (parts_->node_id != own && any_volume(*parts_, cannot_take_id)) {
        return refused(
            mesh::code_invalid,
            "the resource runs without a node-id, and has no attached metadata of v09 for this one",
            "Take it down first; see \"From a pair to a mesh\" in replicas.md.");
    }
    parts_->node_id = own;
    return {};
}

void resource::report_as_drbd_9() {
    parts_->reports_as_drbd_9 = true;
}

outcome resource::become_mesh() {
    outcome begun = parts_->become_mesh();
    parts_->settle();
    return begun;
}

std::optional<peer_id> resource::find_peer(std::uint32_t node_id) const {
    const replica::peer* const found = peer_with_id(*parts_, node_id);
    return found != nullptr && found->is_configured ? std::optional(found->id) : std::nullopt;
}

outcome resource::add_peer(std::uint32_t node_id, std::string host_name) {
    assembly& all = *parts_;
    LOCKSTEP_CHECK(all.node_id && node_id != all.node_id && node_id < wire::nodes_max);
    replica::peer* added = peer_with_id(all, node_id);
    if (added == nullptr) {
        if (outcome begun = all.peers.front()->node_ids ? all.become_mesh() : outcome{};
            !begun.ok) {
            return begun;
        }
        added = &unused_peer(all);
    }
    added->node_ids = {*all.node_id, node_id};
    added->host_name = std::move(host_name);
    added->is_configured = true;
    all.plane->states.reconsider(all);
    all.settle();
    return {};
}

void peer_handle::remove() {
    assembly& all = assembly_of(peer_);
    LOCKSTEP_CHECK(!peer_.has_net);
    peer_.is_configured = false;
    const bool is_counted = peer_.any_volume([](const peer_volume& each) {
        return each.own.disk != nullptr && each.own.disk->keeps_bitmap(each.peer.id);
    });
    if (!is_counted) {
        peer_.node_ids.reset();
    }
    peer_.each_volume([&all](peer_volume& each) {
        if (all.mesh() != nullptr) {
            all.mesh()->forget(each);
        }
        each.is_client = each.has_no_vote = false;
        each.serves_reads = true;
        each.has_differences = false;
        each.own_sync_options.reset();
    });
    all.plane->states.reconsider(all);
    all.settle();
}

void resource::forget_peer(std::uint32_t node_id, on_outcome done) {
    assembly& all = *parts_;
    outcome judged;
    if (find_peer(node_id) || node_id == all.node_id) {
        judged = refused(mesh::code_invalid, fmt::format("node {} is still configured", node_id),
                         "take it out of the configuration first, then: drbdadm adjust");
    } else if (any_volume(all, [](const volume& each) {
                   return each.disk != nullptr && !each.has_disk();
               })) {
        judged = outcome_of(verdict::in_transient_state);
    } else {
        judged = all.become_mesh();
    }
    if (!judged.ok) {
        done(judged);
        return;
    }
    for (auto& [number, each] : all.volumes) {
        if (each->has_disk()) {
            mesh::release_bitmap(*each, node_id);
            each->disk->store_bitmap();
        }
    }
    if (replica::peer* const gone = peer_with_id(all, node_id)) {
        gone->node_ids.reset();
    }
    mesh::finish_when_stored(all, std::move(done));
    all.settle();
}

outcome peer_handle::change_volume_options(volume_number number, const options::disk_options& rates,
                                           bool is_client, bool breaks_ties, bool serves_reads) {
    assembly& all = assembly_of(peer_);
    peer_volume* const there = peer_.find(number);
    if (there == nullptr) {
        return no_such_volume();
    }
    const bool changes_kind = all.mesh() != nullptr && is_client != there->is_client;
    if (changes_kind && is_client && there->connected() &&
        there->state.peer_disk != disk::diskless) {
        return refused(mesh::code_invalid, "the peer has a disk", "detach that first");
    }
    there->is_client = is_client;
    if (changes_kind && there->own.has_disk()) {
        if (is_client) {
            mesh::release_bitmap(there->own, peer_.node_ids->peer);
        } else if (const auto assigned = mesh::assign_bitmap(*there); !assigned) {
            there->is_client = true;
            return refused(assigned.error());
        }
    }
    there->has_no_vote = is_client && !breaks_ties;
    there->serves_reads = serves_reads;
    there->own_sync_options = rates;
    peer_.resync.options_changed(*there);
    all.plane->states.reconsider(all);
    all.settle();
    return {};
}

} // namespace lockstep::replica
