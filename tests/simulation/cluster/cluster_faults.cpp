// What breaks in a cluster: its two networks, nodes, single programs, disks.
#include <tuple>

#include "simulation/cluster/cluster_history.hpp"

namespace lockstep::simulation {

void cluster_history::fault_step() {
    if (settings_.all_faults && choices_.percent(50)) {
        faults_.cause_any();
        return;
    }
    switch (swarm_.pick(choice::fault, 10)) {
    case 0:
    case 1:
        link_fault();
        break;
    case 2:
    case 3:
        group_fault();
        break;
    case 4:
    case 5:
        node_fault();
        break;
    case 6:
        process_fault();
        break;
    case 7:
        standstill();
        break;
    case 8:
        pause(3 * second);
        break;
    default:
        if (settings_.pair.disk_errors) {
            disk_fault();
        }
        break;
    }
}

void cluster_history::link_fault() {
    network& net = world_.net;
    switch (swarm_.pick(choice::network, settings_.swarm ? 6 : 4)) {
    case 0:
        ++result_.reconnects;
        net.break_connection();
        break;
    case 1: {
        const auto side = choices_.below(2);
        net.faults.cut_from.at(side) = !net.faults.cut_from.at(side);
        break;
    }
    case 2:
    case 3:
        net.faults.cut = !net.faults.cut;
        break;
    default:
        net.hold_up_one_channel(choices_);
        break;
    }
}

void cluster_history::group_fault() {
    std::map<node_id, unsigned> parts;
    switch (swarm_.pick(choice::group, 4)) {
    case 0: // any parts
        for (node_id id = 1; id <= cluster_.size(); ++id) {
            parts[id] = static_cast<unsigned>(choices_.below(2));
        }
        cluster_.split(parts);
        break;
    case 1: // one node alone, with its link to the other disk
    case 2: {
        const node_id id = any_node();
        parts[id] = 1;
        cluster_.split(parts);
        world_.net.faults.cut |= cluster_.has_engine(id) && choices_.percent(70);
        break;
    }
    default:
        cluster_.heal();
        world_.net.faults.cut = false;
        world_.net.faults.cut_from = {};
        break;
    }
}

void cluster_history::node_fault() {
    const node_id id = any_node();
    switch (swarm_.pick(choice::node, 8)) {
    case 0: // all at once, or nearly so
        for (node_id each = 1; each <= cluster_.size(); ++each) {
            cluster_.power_off(each);
            pause(choices_.percent(50) ? 0 : 100 * millisecond);
        }
        ++result_.crashes;
        break;
    case 1:
    case 2:
    case 3:
        cluster_.power_off(id, !(cluster_.may_lose_state(id) && choices_.percent(20)));
        ++result_.crashes;
        break;
    default:
        for (node_id each = 1; each <= cluster_.size(); ++each) {
            if (choices_.percent(70)) {
                cluster_.power_on(each);
            }
        }
        break;
    }
}

void cluster_history::process_fault() {
    const node_id id = any_node();
    if (!cluster_.is_powered(id) || cluster_.stands_still(id)) {
        return;
    }
    if (!cluster_.daemon_up(id)) {
        cluster_.start_daemon(id);
    } else if (cluster_.has_engine(id) && !cluster_.engine_up(id)) {
        cluster_.start_engine(id);
    } else if (cluster_.has_engine(id) && choices_.percent(50)) {
        cluster_.kill_engine(id);
    } else {
        cluster_.kill_daemon(id, !(cluster_.may_lose_state(id) && choices_.percent(20)));
    }
}

// For longer than everything, or not; and then it goes on as if nothing had been.
void cluster_history::standstill() {
    const node_id id = any_node();
    const instant time =
        choices_.percent(50) ? choices_.below(3 * second) : choices_.below(40 * second);
    if (cluster_.has_engine(id) && choices_.percent(20)) {
        if (cluster_.engine_up(id)) {
            engine(id).stand_still(time); // and its daemon does not
        }
    } else {
        cluster_.stand_still(id, time);
    }
}

void cluster_history::disk_fault() {
    const node_id id = any_with_disk();
    if (choices_.percent(50)) {
        engine(id).data_disk(0).faults.dead = true;
    } else {
        cluster_.attach_lost_disk(id);
    }
}

// Races are where an engine or the record has moved on, and the others do not know yet.
void cluster_history::await_edge() {
    const auto states = [this] {
        const auto of = [this](node_id id) {
            return cluster_.engine_up(id) ? state::pack(engine(id).state()) : 0;
        };
        return std::tuple(of(1), of(2), cluster_.record().primary,
                          cluster_.record().in_sync.size());
    };
    for (auto edges = choices_.between(1, 12); edges > 0 && going_on(); --edges) {
        if (!world_.run_until([&, before = states()] { return states() != before; }, 3 * second)) {
            break;
        }
        clients();
    }
    pause(choices_.percent(50) ? millisecond / 10 : 10 * millisecond);
}

// What is mended sets the cluster in motion, and the next thing happens in the midst of that. A
// slow disk leaves more time between what an engine has decided and what it has stored.
void cluster_history::strike_at_edges() {
    cluster_.heal();
    mend_everything();
    engine(any_with_disk()).data_disk(0).faults.flush_latency =
        choices_.percent(30) ? choices_.below(200 * millisecond) : 0;
    for (unsigned turn = 0; turn < 3 && going_on(); ++turn) {
        await_edge();
        const auto dice = choices_.below(10);
        if (dice < 5) {
            fault_step();
        } else if (dice < 7 && settings_.pair.disk_errors) {
            disk_fault();
        } else if (dice < 8 && settings_.pair.recovering) {
            cluster_.replace_engine(any_with_disk());
        } else {
            command_step();
        }
    }
}

} // namespace lockstep::simulation
