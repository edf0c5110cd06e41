#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/rules.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

namespace {

struct mesh_states final : state_rules {
    state::verdict change(volume& target, const state::state_change& wanted,
                          state::change_kind) const override {
        set_disk(target, state::apply({target.state, {}}, wanted).disk);
        return state::verdict::success;
    }

    state::verdict change(peer_volume& there, const state::state_change& wanted,
                          state::change_kind) const override {
        set_state(there, state::apply(there.whole_state(), wanted).towards_peer());
        return state::verdict::success;
    }

    state::verdict change_all(machinery& all, const state::state_change& wanted,
                              state::change_kind) const override {
        set_common(all, state::apply({all.common, {}}, wanted));
        return state::verdict::success;
    }

    void reconsider(machinery& all) const override { look_again(all); }
};

} // namespace

const state_rules& rules_for_states() {
    static const mesh_states rules;
    return rules;
}

} // namespace lockstep::replica::mesh
