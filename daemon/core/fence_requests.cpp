#include "daemon/core/fence_requests.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace lockstep::daemon {

constexpr arbiter::instant fencing_repeated_after = 15 * supervision::second;

void fence_requests::fence(node_id node) {
    under_way_.try_emplace(node);
    const arbiter::ledger& book = node_.arbiter.book();
    const bool yields =
        !book.open() && !resources_.is_serving() && book.device().waits_until() == arbiter::never;
    node_.out.add(
        effects::fence{node, yields ? node_.times().fencing_delay : std::chrono::seconds(0)});
}

void fence_requests::fence_for(client_number who, node_id node) {
    if (node == node_.self) {
        node_.out.refuse(who,
                         "this node does not fence itself: lockstep leave, then switch it off");
        return;
    }
    under_way_[node].push_back(who);
    fence(node);
}

void fence_requests::fence_stuck_nodes(const std::map<node_id, supervision::node_health>& reports) {
    const arbiter::ledger& book = node_.arbiter.book();
    for (const auto& [id, health] : reports) {
        const auto executor = std::ranges::find_if(
            book.members(), [victim = id](node_id each) { return each != victim; });
        if (!health.needs_fencing || !book.open() || !book.members().contains(id) ||
            executor == book.members().end() || *executor != node_.self ||
            node_.out.now() < stuck_again_at_[id]) {
            continue;
        }
        stuck_again_at_[id] = node_.out.now() + fencing_repeated_after;
        const bool has_device = node_.fenceable.contains(id);
        node_.out.problem(fmt::format(
            "node {} cannot stop its services, {}", node_.cluster.name_of(id),
            has_device ? "so it will be fenced" : "and has no fencing device: reset it"));
        if (has_device && !under_way_.contains(id) && !node_.arbiter.is_off(id)) {
            fence(id);
        }
    }
}

// The fencer has logged it.
void fence_requests::ended(node_id node, bool is_off, const std::string& text) {
    const auto asked = under_way_.extract(node);
    node_.arbiter.fenced(node, is_off);
    for (const client_number who : asked ? asked.mapped() : std::vector<client_number>{}) {
        if (is_off) {
            node_.out.reply(who, {});
        } else {
            node_.out.refuse(who, fmt::format("node {}: {}", node_.cluster.name_of(node), text));
        }
    }
}

} // namespace lockstep::daemon
