#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/plane.hpp"

namespace lockstep::replica::mesh {
namespace {

// The pair's table of transitions does not apply, so no change is refused.
struct mesh_states final : state_rules {
    verdict change(volume& device, const state_change& wanted, state::change_kind) const override {
        set_disk(device, state::apply({device.state, {}}, wanted).disk);
        return verdict::success;
    }

    verdict change(peer_volume& peer_device, const state_change& wanted,
                   state::change_kind) const override {
        set_state(peer_device, state::apply(peer_device.whole_state(), wanted).towards_peer());
        return verdict::success;
    }

    verdict change(resource_context& resource, const state_change& wanted,
                   state::change_kind) const override {
        const state::volume_state next = state::apply({resource.common, {}}, wanted);
        set_suspension(node_of(resource).resource, static_cast<const state::own_part&>(next));
        return verdict::success;
    }

    void reconsider(machinery& resource) const override { schedule_of(resource).changed(); }
};

} // namespace

const state_rules& rules_for_states = mesh_states{};

} // namespace lockstep::replica::mesh
