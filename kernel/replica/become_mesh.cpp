// The change from the pair's control plane to the mesh's.
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/plane.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/terms.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

using state::connection;
using state::disk;

static outcome may_become_mesh(const volume& target) {
    const machinery& all = *target.owner;
    const bool is_changing = (target.disk != nullptr && !target.has_disk()) ||
                             target.move != nullptr || target.resizing || target.removing ||
                             target.pair->leaving;
    if (is_changing || all.pair->commands.waiting() || all.demoting() || all.pair->promotions > 0) {
        return refused(mesh::code_invalid, "another command is under way",
                       "try again when it has ended");
    }
    if (mesh::is_primary(all) && (all.common.suspended() || !target.has_disk(disk::up_to_date))) {
        return refused(mesh::code_invalid,
                       "the change needs a reconnect, and this Primary depends on its peer",
                       "demote it, or wait until it runs on a disk of its own that is UpToDate");
    }
    if (mesh::is_primary(all) && all.peer.common.peer_role == state::role::primary) {
        return refused(mesh::code_invalid,
                       "the change needs a reconnect, and both nodes are Primary",
                       "demote one of them first");
    }
    const bool peer_is_fenced =
        !all.peer.link.up && target.at_peer.state.peer_disk <= disk::outdated;
    if (mesh::is_primary(all) && target.options.fencing != options::fencing::dont_care &&
        !peer_is_fenced) {
        return refused(mesh::code_invalid,
                       "the change needs a reconnect, and this Primary would fence its peer",
                       "demote it first");
    }
    if (target.disk == nullptr) {
        return {};
    }
    if (target.disk->stored_form().is_v09() && all.peer.node_ids &&
        (mesh::nodes_with_bitmaps(target) & ~mesh::bit_of(target.at_peer)) != 0) {
        return refused(mesh::code_invalid,
                       "the disk's bitmap belongs to a node with another node-id",
                       "take the resource down and up");
    }
    options::disk_options kept = target.options;
    kept.fencing = options::fencing::dont_care;
    return target.disk->stored_form().is_v09()
               ? mesh::check_options(kept)
               : refused(mesh::code_invalid, mesh::needs_v09().what, mesh::needs_v09().remedy);
}

outcome become_mesh(machinery& all) {
    if (all.mesh) {
        return {};
    }
    if (!all.node_id) {
        return refused(mesh::code_invalid, "more than two hosts, and quorum, need node-ids",
                       "give each host a node-id, and take the resource down and up");
    }
    outcome verdict = all.peer.has_net ? mesh::check_options(all.peer.net) : outcome{};
    for (const auto& [number, each] : all.volumes) {
        verdict = verdict.ok ? may_become_mesh(*each) : verdict;
    }
    if (!verdict.ok) {
        return verdict;
    }
    if (all.peer.link.up) {
        all.peer.drop_link(connection::network_failure, "the pair becomes a mesh");
        all.run_deferred();
    }
    all.mesh = std::make_unique<mesh::resource_facts>(all);
    all.create_plane_state();
    all.plane = &mesh::plane();
    all.pair->first_handler_of_mesh = all.helpers.next_id();
    all.world.keep_note({});
    if (mesh::is_primary(all)) {
        all.mesh->claim = all.mesh->backed = mesh::random_id(all);
    }
    for (auto& [number, each] : all.volumes) {
        each->at_peer.state.peer_disk = disk::unknown;
        each->options.fencing = options::fencing::dont_care; // the connections have it

        if (each->disk != nullptr) {
            mesh::take_over_from_pair(*each);
        }
    }
    return {};
}

// The callbacks of these operations may point into the state of the pair.
static bool may_call_back(const volume& target) {
    const bool is_storing = target.disk != nullptr &&
                            (target.disk->superblock_dirty() || target.disk->storing_bitmap());
    return is_storing || !target.waiting_written.empty() || !target.waiting_detached.empty();
}

void release_pair(machinery& all) {
    if (all.helpers.runs_any_before(all.pair->first_handler_of_mesh) ||
        all.pair->reads.holds_any() || mesh::any_volume(all, may_call_back)) {
        return;
    }
    all.pair.reset();
    for (auto& [number, each] : all.volumes) {
        each->pair.reset();
        each->at_peer.pair.reset();
    }
}

} // namespace lockstep::replica
