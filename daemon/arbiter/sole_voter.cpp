#include "daemon/arbiter/sole_voter.hpp"

#include <algorithm>
#include <utility>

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

void stored_right_wait::network_changed(bool has_link, instant join_time, instant now) {
    join_time_ = std::max(join_time, least_join_time);
    since_ = std::exchange(has_link_, has_link) ? since_ : now;
}

void stored_right_wait::group_changed(bool is_in_group, instant now) {
    since_ = std::exchange(is_in_group_, is_in_group) ? since_ : now;
}

void stored_right_wait::device_connected(bool is_connected, instant now) {
    is_connected_ = is_connected;
    follow_device(now);
}

void stored_right_wait::corosync_counted(bool is_quorate, instant now) {
    is_quorate_ = is_quorate;
    follow_device(now);
}

void stored_right_wait::follow_device(instant now) {
    if (is_connected_ && !is_quorate_) {
        refused_since_ = std::min(refused_since_, now);
    } else if (refused_since_ != never) {
        is_contested_ |= now - std::exchange(refused_since_, never) >= time_in_silence();
        since_ = is_connected_ ? since_ : now;
    }
}

stored_right_wait::obstacle stored_right_wait::waits_for() const {
    return has_ended_                                 ? obstacle::none
           : is_contested_ || refused_since_ != never ? obstacle::device_refuses
           : !has_link_                               ? obstacle::no_link
                                                      : obstacle::join;
}

instant stored_right_wait::ends_at() const {
    return waits_for() != obstacle::join || !is_in_group_
               ? never
               : since_ + (is_connected_ ? join_time_ : time_in_silence());
}

} // namespace lockstep::arbiter
