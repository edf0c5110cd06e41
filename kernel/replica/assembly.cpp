#include "kernel/replica/assembly.hpp"

#include "kernel/replica/mesh/common/options.hpp"
#include "kernel/replica/mesh/common/records.hpp"
#include "kernel/replica/mesh/plane.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

static outcome may_become_mesh(const volume& target) {
    const machinery& all = *target.owner;
    const bool is_primary = all.common.role == role::primary;
    const bool is_changing = (target.disk != nullptr && !target.has_disk()) ||
                             target.move != nullptr || target.resizing || target.removing ||
                             target.prepares_detach;
    if (is_changing || pair_of(all).commands.waiting() || all.demoting() ||
        pair_of(all).promotions > 0) {
        return refused(mesh::code_invalid, "another command is under way",
                       "try again when it has ended");
    }
    if (is_primary && (all.common.suspended_no_data || all.common.suspended_fencing ||
                       !target.has_disk(disk::up_to_date))) {
        return refused(mesh::code_invalid,
                       "the change needs a reconnect, and this Primary depends on its peer",
                       "demote it, or wait until it runs on a disk of its own that is UpToDate");
    }
    if (is_primary && peer_of(all).common.peer_role == role::primary) {
        return refused(mesh::code_invalid,
                       "the change needs a reconnect, and both nodes are Primary",
                       "demote one of them first");
    }
    const bool peer_is_fenced =
        !peer_of(all).link.up && at_peer(target).state.peer_disk <= disk::outdated;
    if (is_primary && target.options.fencing != options::fencing::dont_care && !peer_is_fenced) {
        return refused(mesh::code_invalid,
                       "the change needs a reconnect, and this Primary would fence its peer",
                       "demote it first");
    }
    if (target.disk == nullptr) {
        return {};
    }
    if (target.disk->stored_form().is_v09() && peer_of(all).node_ids &&
        (mesh::nodes_with_bitmaps(target) & ~mesh::bit_of(at_peer(target))) != 0) {
        return refused(mesh::code_invalid,
                       "the disk's bitmap belongs to a node with another node-id",
                       "take the resource down and up");
    }
    options::disk_options kept = target.options;
    kept.fencing = options::fencing::dont_care;
    return target.disk->stored_form().is_v09()
               ? mesh::check_options(kept, options::topology::mesh)
               : refused(mesh::code_invalid, mesh::needs_v09().what, mesh::needs_v09().remedy);
}

assembly::assembly(std::string given_name, ports& out, memory_pools pools,
                   const options::resource_options& given, std::uint32_t lease_ms)
    : machinery(std::move(given_name), out, pools, given, lease_ms) {
    pair_ = std::make_unique<pair_control>(*this, [this] { return become_mesh(); });
    plane = first_plane = pair_.get();
}

assembly::~assembly() = default;

void assembly::settle() {
    if (std::exchange(is_settling_, true)) {
        return;
    }
    run_rounds();
    if (mesh_ != nullptr && pair_ != nullptr) {
        release_pair();
    }
    is_settling_ = false;
}

outcome assembly::become_mesh() {
    machinery& all = *this;
    if (mesh_ != nullptr) {
        return {};
    }
    if (!all.node_id) {
        return refused(mesh::code_invalid, "more than two hosts, and quorum, need node-ids",
                       "give each host a node-id, and take the resource down and up");
    }
    outcome verdict = peer_of(all).has_net
                          ? mesh::check_options(peer_of(all).net, options::topology::mesh)
                          : outcome{};
    for (const auto& [number, each] : all.volumes) {
        verdict = verdict.ok ? may_become_mesh(*each) : verdict;
    }
    if (!verdict.ok) {
        return verdict;
    }
    if (peer_of(all).link.up) {
        peer_of(all).reconnect("the pair becomes a mesh");
        all.run_deferred();
    }
    pair_->generations.make_due(); // suspend-io has put it off, and the mesh would not know of it
    mesh_ = std::make_unique<mesh::plane>(all);
    plane = mesh_.get();
    first_handler_of_mesh_ = helpers.next_id();
    all.world.keep_note({});
    mesh_->replace_pair();
    return {};
}

// The callbacks of these operations may point into the state of the pair.
static bool may_call_back(const volume& target) {
    const bool is_storing = target.disk != nullptr &&
                            (target.disk->superblock_dirty() || target.disk->storing_bitmap());
    return is_storing || !target.waiting_written.empty() || !target.waiting_detached.empty();
}

void assembly::release_pair() {
    pair_->begin_round(true);
    pair_->end_round();
    run_rounds();
    if (!helpers.runs_any_before(first_handler_of_mesh_) && !pair_->reads.holds_any() &&
        !any_volume(*this, may_call_back)) {
        first_plane = nullptr;
        pair_.reset();
    }
}

} // namespace lockstep::replica
