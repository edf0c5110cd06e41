#include "kernel/replica/mesh/native/voter_sets.hpp"

#include "kernel/replica/mesh/common/quorum.hpp"

namespace lockstep::replica::mesh::native {
namespace {

bool quorum_depends_on_size(const machinery& resource) {
    const options::node_count quorum = resource.resource_options.quorum;
    return quorum == options::node_count::majority || quorum == options::node_count::all;
}

bool can_store_voters(const volume& device) {
    return quorum_depends_on_size(*device.owner) &&
           !any_neighbour(device, [](const peer_volume& each, const report&) {
               return each.peer.link.rules.mesh_version < 2;
           });
}

wire::voter_sets joint_sets(node_mask current, node_mask next) {
    return {static_cast<std::uint32_t>(current), static_cast<std::uint32_t>(next)};
}

} // namespace

// The sets of the newest generation that this node knows.
wire::voter_sets native_protocol::voters_in_force(const volume& device) const {
    if (!quorum_depends_on_size(*device.owner)) {
        return {};
    }
    if (const wire::roster& set = led_set(device).announced(); set.lineage[0] != 0) {
        return set.voters;
    }
    const report* newest = &state_of(device).stored.last();
    each_neighbour(device, [&newest](const peer_volume&, const report& received) {
        const kinship found = kinship_of(received, *newest);
        if (found == kinship::newer || (found == kinship::same && !has_disk(*newest))) {
            newest = &received;
        }
    });
    return newest->voters;
}

wire::voter_sets next_voters(const volume& device, const leader_volume& led) {
    const wire::roster& set = led.set.announced();
    const wire::voter_sets now = set.voters;
    const node_mask configured = configured_for(device).all();
    if (!can_store_voters(device)) {
        return {};
    }
    if (now.current == 0) {
        return joint_sets(configured, configured);
    }
    if (led.committed_generation != set.lineage[0]) {
        return now;
    }
    if (now.current != now.next) {
        return {now.next, now.next};
    }
    return joint_sets(now.current, (now.current | set.in_step | set.witnesses) & configured);
}

void admit_without_primary(volume& device) {
    if (role_of(device).voted_id() != 0 || !device.has_disk(disk::up_to_date) ||
        !state_of(device).stored.is_current() || !can_store_voters(device)) {
        return;
    }
    wire::voter_sets& own = state_of(device).voters;
    const node_mask configured = configured_for(device).all();
    node_mask ready = own_bit(device);
    bool all_have_next = true;
    each_neighbour(device, [&](const peer_volume& each, const report& received) {
        const bool is_current = each.is_client ? received.is_witness : is_equal_at_rest(each);
        ready |= is_current && state_of(each.peer).received->backed == 0 ? bit_of(each) : 0;
        all_have_next &= each.is_client || received.voters.next == own.next;
    });
    if (own.current == 0 || (configured & ~ready) != 0) {
        return;
    }
    if (own.current == own.next) {
        own = joint_sets(own.current, own.current | configured);
    } else if (all_have_next) {
        own.current = own.next;
    }
}

} // namespace lockstep::replica::mesh::native
