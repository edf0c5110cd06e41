// Some nodes stay away, and the others are a majority with the data: they go on without them.
#include <algorithm>

#include <fmt/format.h>

#include "simulation/cluster/cluster_history.hpp"

namespace lockstep::simulation {

namespace {

// Far more than what corosync, a fencing device, a lease and the keepalive of the link take.
constexpr instant served_within = 60 * second;
constexpr instant promoted_within = 15 * second;

} // namespace

// Away is who is off, or just cut off, and may think that it is the Primary still. Never both
// disks.
std::map<node_id, unsigned> cluster_history::send_some_away() {
    const node_id first = any_node();
    std::map<node_id, unsigned> away = {{first, 1}};
    if (cluster_.size() == 5 && choices_.percent(50)) {
        away[first == 5 ? 4 : 5] = 2;
    }
    if (choices_.percent(50)) {
        for (const auto& [id, part] : away) {
            cluster_.power_off(id);
        }
    } else {
        cluster_.prefer_at_device(3 - first);
        world_.net.faults.cut = cluster_.has_engine(first);
        cluster_.split(away);
    }
    return away;
}

// 0: nobody. A fencing device may have turned off one of those that stayed.
node_id cluster_history::who_serves(const std::map<node_id, unsigned>& away) {
    for (const node_id id : {1, 2}) {
        if (!away.contains(id) && cluster_.is_primary(id) && !engine(id).state().suspended() &&
            cluster_.record().primary == id) {
            return id;
        }
    }
    return 0;
}

// Cut off from its peer first, and from the majority a moment later, a Primary has the peer taken
// out of the record: then only that Primary has the data, by the word of the majority.
bool cluster_history::has_data_without(const std::map<node_id, unsigned>& away) {
    const node_set& good = cluster_.record().in_sync;
    return std::any_of(good.begin(), good.end(), [&](node_id id) { return !away.contains(id); });
}

// All was in sync, and at rest.
void cluster_history::go_on_without_some() {
    const auto away = send_some_away();
    const instant limit = world_.events.now() + served_within;
    bool is_served = false;
    pause(5 * second); // what it means is noticed at some time
    while (going_on() && !is_served && has_data_without(away) && world_.events.now() < limit) {
        const node_id at = who_serves(away);
        if (at != 0) {
            world_.write(at - 1, 0, 0, 8);
            const auto ends = [&] { return engine(at).requests_open() == 0; };
            world_.run_until([&] { return ends() || who_serves(away) != at; }, second);
            is_served = ends() && who_serves(away) == at;
            continue;
        }
        end_hold();
        for (const node_id id : {1, 2}) {
            if (!settings_.all.daemon.places && !away.contains(id)) {
                cluster_.at(id).ask_to_promote(true);
            }
        }
        world_.run_until([&] { return who_serves(away) != 0; }, promoted_within);
    }
    if (going_on() && !is_served && has_data_without(away)) {
        world_.fail_with(
            fmt::format("node {} stays away, and a majority with the data does not go on{}",
                        away.begin()->first, what_they_say()));
    }
    come_to_rest();
}

} // namespace lockstep::simulation
