#include "daemon/arbiter/sole_voter.hpp"

namespace lockstep::arbiter {

static bool has_two_halves(const vote_list& list) {
    return list.size() == 2 && list.begin()->second == std::next(list.begin())->second;
}

std::optional<node_id> lone_half(const cluster_record& cluster, const node_set& voters) {
    node_set listed = voters;
    listed.erase_if([&](node_id each) {
        return !cluster.nodes.contains(each) && !cluster.before.contains(each);
    });
    return listed.size() == 1 && (has_two_halves(cluster.nodes) || has_two_halves(cluster.before))
               ? std::optional(*listed.begin())
               : std::nullopt;
}

resource_record right_to_decide_alone(node_id node, std::uint64_t view) {
    resource_record made;
    made.at.view = made.epoch = view;
    made.incarnation = node;
    made.removed = true;
    return made;
}

bool may_decide_alone(const ledger_state& state, node_id node) {
    const auto found = state.resources.find(sole_voter_record);
    return found != state.resources.end() && found->second.incarnation == node &&
           found->second.epoch == state.promised;
}

} // namespace lockstep::arbiter
