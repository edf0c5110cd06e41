#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/rules.hpp"

namespace lockstep::replica::pair {

namespace {

struct pair_states final : state_rules {
    verdict change(volume& target, const state_change& wanted,
                   state::change_kind kind) const override {
        return pair_of(*target.owner).states.change(target, wanted, kind);
    }

    verdict change(peer_volume& there, const state_change& wanted,
                   state::change_kind kind) const override {
        return change(there.own, wanted, kind);
    }

    verdict change(resource_context& all, const state_change& wanted,
                   state::change_kind kind) const override {
        return pair_of(all).states.change_all(wanted, kind);
    }
};

} // namespace

const state_rules& rules_for_states = pair_states{};

} // namespace lockstep::replica::pair
