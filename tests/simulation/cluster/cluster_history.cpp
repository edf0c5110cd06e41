#include "simulation/cluster/cluster_history.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "kernel/format/geometry.hpp"

namespace lockstep::simulation {

namespace {

// Options that other histories of a cluster leave as they are. Drawn apart from all else.
void vary(node_settings& node, std::uint64_t seed) {
    random_source apart(~seed);
    node.external_metadata = apart.percent(25);
    if (apart.percent(20)) {
        node.disk.on_io_error = options::on_io_error::call_local_io_error;
    }
    if (apart.percent(20)) {
        node.disk.c_max_rate_kib = 1000;
    }
    if (apart.percent(20)) {
        node.disk.read_balancing = options::read_balancing::round_robin;
    }
}

} // namespace

cluster_history::drawn_settings cluster_history::draw(random_source& random,
                                                      const run_options& given) {
    drawn_settings drawn;
    node_settings& node = drawn.pair.node;
    node.device_sectors = 2048 * random.between(1, 2);
    node.net.protocol = options::protocol::c;
    node.net.timeout_ds = static_cast<std::uint32_t>(random.between(10, 60));
    node.net.ping_int_s = static_cast<std::uint32_t>(random.between(1, 10));
    node.net.ping_timeout_ds = static_cast<std::uint32_t>(random.between(3, 9));
    node.disk.fencing = options::fencing::resource_and_stonith;
    node.disk.on_io_error = options::on_io_error::detach;
    node.disk.c_max_rate_kib = 1 << 20;
    if (given.wide) {
        node.device_sectors = std::uint64_t{680} * format::al_extent_sectors;
        node.disk.al_extents = 67;
    }
    drawn.pair.devices_grow = given.growing;
    drawn.pair.recovering = given.recovering;
    drawn.edges = given.edges;
    drawn.dense = given.dense;
    drawn.swarm = given.swarm;
    drawn.pair.disk_errors = random.percent(given.dense || given.swarm ? 60 : 25);
    if (given.swarm) {
        vary(node, given.seed);
    }
    drawn.all_faults = given.all_faults;
    drawn.pair.disk_errors |= given.all_faults;
    drawn.all.nodes = static_cast<node_id>(random.percent(60) ? 3 : random.between(4, 5));
    drawn.all.daemon.places = random.percent(50);
    drawn.all.daemon.fencing_device = random.percent(30);
    drawn.all.daemon.has_services = random.percent(50);
    drawn.all.daemon.preferred = static_cast<node_id>(random.below(3));
    drawn.all.daemon.moves_back = random.percent(30);
    node.net.write_back = given.write_back;
    if (given.caches) {
        node.draw_caches(random);
    }
    if (given.quorum_device) {
        drawn.all.nodes = 2;
        drawn.all.daemon.quorum_device = true;
    }
    return drawn;
}

std::string cluster_history::drawn_settings::text() const {
    return fmt::format("{} nodes{}{}{}{}", all.nodes, all.daemon.places ? " placed" : "",
                       all.daemon.fencing_device ? " fencing-device" : "",
                       pair.disk_errors ? " disk-errors" : "",
                       pair.devices_grow ? " devices-grow" : "");
}

cluster_history::cluster_history(const run_options& given)
    : choices_(given.seed), swarm_(choices_, given.swarm), settings_(draw(choices_, given)),
      world_(world_seed_, settings_.pair.node),
      cluster_(prepare_for_cluster(world_), world_seed_, settings_.all),
      witness_(cluster_, world_, settings_.pair) {
    // Who wakes reads at once: before its timers have run.
    cluster_.on_waking = [this](node_id id) {
        for (unsigned count = 0; count < 4 && cluster_.is_primary(id); ++count) {
            client_step(id);
        }
    };
    world_.verbose = given.verbose;
    world_.models[0].zeroes_before(engine(1).data_sectors(0));
    world_.net.faults.delay_max = choices_.between(20'000, 3 * millisecond);
    if (given.all_faults) {
        faults_.draw_timer_order();
    }
    if (given.swarm && choices_.percent(50)) {
        engine(any_with_disk()).data_disk(0).faults.latency_max = choices_.below(60 * millisecond);
    }
}

// --- clients and commands ---

void cluster_history::client_step(node_id id) {
    if (engine(id).awake_at() > world_.events.now() || engine(id).requests_open() > 16) {
        return;
    }
    const std::uint64_t end = engine(id).device_size(0);
    if (end < 1024) {
        return;
    }
    // Mostly a few places, so that what is old there is found.
    std::uint64_t first = 8 * (choices_.percent(70) ? choices_.below(12) : choices_.below(end / 8));
    if (choices_.percent(30)) {
        first = hot_sector_;
    }
    const std::uint64_t sectors = 8 * choices_.between(1, 4);
    first = std::min(first, end - sectors);
    hot_sector_ = first;
    const unsigned side = id - 1;
    const auto kind = choices_.below(100);
    if (kind < 8) {
        world_.flush(side, 0);
    } else if (kind < 50) {
        world_.read(side, 0, first, sectors);
    } else {
        world_.write(side, 0, first, sectors, choices_.percent(10));
    }
}

// They are where a Primary is; also where one does not know yet that it is none any more.
void cluster_history::clients() {
    for (node_id id = 1; id <= 2; ++id) {
        if (cluster_.is_primary(id)) {
            client_step(id);
        }
    }
}

void cluster_history::command_step() {
    const node_id id = any_with_disk();
    const auto ignored = [](const replica::outcome&) {};
    if (engine(id).awake_at() > world_.events.now()) {
        return;
    }
    daemon_process& daemon = cluster_.at(id);
    switch (swarm_.pick(choice::command, 8)) {
    case 0:
        if (cluster_.is_primary(id)) {
            engine(id).machine().secondary(ignored);
        }
        break;
    case 1:
        if (cluster_.engine_up(id) && !cluster_.is_primary(id)) {
            engine(id).machine().primary(false, ignored);
        }
        break;
    case 2:
        daemon.demote();
        break;
    case 3:
        daemon.evict(any_with_disk());
        break;
    case 4:
        daemon.leave(choices_.percent(50) ? daemon::departure::standby : daemon::departure::leaves);
        break;
    case 5:
        daemon.leave(daemon::departure::none);
        break;
    default:
        daemon.ask_to_promote(choices_.percent(80));
        break;
    }
}

void cluster_history::step(unsigned fault_percent, unsigned command_percent) {
    if (settings_.edges && choices_.percent(3)) {
        strike_at_edges();
    }
    const auto dice = choices_.below(100);
    const bool has_primary = cluster_.is_primary(1) || cluster_.is_primary(2);
    if (settings_.pair.devices_grow && choices_.percent(2)) {
        grow_devices();
    } else if (settings_.pair.recovering && choices_.percent(3)) {
        cluster_.replace_engine(any_with_disk());
    } else if (dice < fault_percent) {
        fault_step();
    } else if (dice < fault_percent + command_percent || (!has_primary && choices_.percent(10))) {
        command_step();
    } else {
        clients();
    }
    if (choices_.percent(60)) {
        pause(choices_.percent(10) ? 500 * millisecond : 5 * millisecond);
    }
}

// --- the end ---

void cluster_history::mend_everything() {
    world_.net.faults.cut = false;
    world_.net.faults.cut_from = {};
    for (node_id id = 1; id <= cluster_.size(); ++id) {
        if (settings_.all_faults && cluster_.has_engine(id)) {
            faults_.mend_links(id - 1);
            faults_.mend_disks(id - 1);
        }
        cluster_.mend(id);
    }
}

// As `lockstep explain` names it there.
bool cluster_history::says(node_id id, std::string_view word) {
    return cluster_.daemon_up(id) && cluster_.at(id).explain().word == word;
}

std::string cluster_history::what_they_say() {
    std::string all;
    for (const node_id id : {1, 2}) {
        if (cluster_.daemon_up(id)) {
            const daemon::explanation its = cluster_.at(id).explain();
            all += fmt::format("; explain on node {}: {}{}", id == 1 ? 'A' : 'B', its.why,
                               its.remedy.empty() ? "" : " (" + its.remedy + ")");
        }
    }
    return all;
}

// The only thing that takes a person, and only after errors of both disks: each was the only one in
// use for a time, and was away when the other one was. What was acknowledged is on the one that the
// record calls in sync. The history decides where `lockstep explain` says that somebody has to, and
// types the commands that it names: the other one's changes are given up.
void cluster_history::settle_split_brain() {
    const instant now = world_.events.now();
    if ((!says(1, "split-brain") && !says(2, "split-brain")) || engine(1).awake_at() > now ||
        engine(2).awake_at() > now) {
        return;
    }
    const node_set& good = cluster_.record().in_sync;
    const bool both_failed =
        engine(1).data_disk(0).errors() > 0 && engine(2).data_disk(0).errors() > 0;
    const bool one_failed = engine(1).data_disk(0).errors() + engine(2).data_disk(0).errors() > 0;
    if (!one_failed || good.empty() || (good.size() > 1 && !both_failed)) {
        world_.fail_with("a split brain that no error of a disk explains");
        return;
    }
    // With both in the record nothing was acknowledged under either generation.
    const node_id kept = good.size() == 1 ? *good.begin() : witness_.engines().has_all(0) ? 1 : 2;
    const node_id other = 3 - kept;
    const auto ignored = [](const replica::outcome&) {};
    engine(other).peer().disconnect(true, ignored);
    if (engine(kept).state().disk == state::disk::diskless) {
        engine(kept).machine().secondary(ignored); // it worked with the other one's
    }
    world_.run_for(second);
    cluster_.attach_lost_disk(kept);
    cluster_.attach_lost_disk(other);
    world_.run_for(second);
    if (engine(other).alive() && engine(kept).alive()) {
        engine(other).connect(true);
        engine(kept).connect();
    }
}

// Whoever has demoted it by hand, or taken a node out of service, says when that is over.
void cluster_history::end_hold() {
    for (const node_id id : {1, 2}) {
        if (cluster_.at(id).is_leaving()) {
            cluster_.at(id).leave(daemon::departure::none);
        }
        if (says(id, "held")) {
            cluster_.at(id).release();
        }
    }
}

bool cluster_history::rests() {
    const arbiter::resource_record& record = cluster_.record();
    const instant now = world_.events.now();
    // Whoever stands still has clients that go on when it wakes. A daemon can stand still for
    // longer than its engine, and keeps its old view meanwhile.
    const bool awake = engine(1).awake_at() <= now && engine(2).awake_at() <= now &&
                       !cluster_.stands_still(1) && !cluster_.stands_still(2);
    return awake && record.primary && record.in_sync.size() == 2 && record.in_sync.contains(1) &&
           record.in_sync.contains(2) && world_.quiet() && cluster_.is_whole() &&
           cluster_.is_primary(*record.primary) && !cluster_.is_primary(3 - *record.primary) &&
           world_.is_in_sync();
}

// What was begun before ends, also a fencing.
bool cluster_history::stays_at_rest() {
    return rests() && !world_.run_until([this] { return !rests(); }, 3 * second);
}

// Nobody has to know more than `lockstep promote`.
void cluster_history::come_to_rest() {
    cluster_.heal();
    end_hold();
    for (unsigned round = 0; round < 30 && going_on() && !stays_at_rest(); ++round) {
        mend_everything();
        settle_split_brain();
        end_hold();
        if (!cluster_.is_primary(1) && !cluster_.is_primary(2) && round % 3 == 2) {
            const node_id chosen = any_with_disk();
            cluster_.at(chosen).ask_to_promote(true);
            cluster_.at(3 - chosen).ask_to_promote(false);
        }
        world_.run_until([this] { return rests(); }, 8 * second);
    }
    if (going_on() && !rests()) {
        world_.fail_with("all is mended, and it does not come to rest" + what_they_say());
    }
    if (going_on()) {
        world_.settle();
    }
}

run_result cluster_history::run() {
    result_.settings = settings_.text();
    world_.run_until([this] { return world_.is_in_sync(); }, 20 * second);
    cluster_.at(any_with_disk()).ask_to_promote(true);
    const auto rounds = choices_.between(1, 2);
    for (std::uint64_t round = 0; round < rounds && going_on(); ++round) {
        const unsigned more = settings_.dense ? 1 : 0;
        const std::uint64_t steps = choices_.between(50, 400) + 150 * more;
        const auto fault_percent =
            static_cast<unsigned>(choices_.between(1, settings_.swarm ? 20 : 8)) + 6 * more;
        const auto command_percent =
            settings_.swarm ? static_cast<unsigned>(choices_.below(15)) : 2;
        pause(2 * second);
        for (std::uint64_t count = 0; count < steps && going_on(); ++count) {
            step(fault_percent, command_percent);
        }
        come_to_rest();
        if (going_on() && settings_.pair.devices_grow) {
            grow_at_last();
        }
    }
    if (going_on()) {
        go_on_without_some();
    }
    result_.failure = world_.failure();
    if (!result_.failure.empty()) {
        result_.failure += "\n    " + cluster_.describe();
    }
    result_.requests = world_.requests_done;
    result_.promotions = witness_.promotions();
    return result_;
}

run_result run_cluster(const run_options& options) {
    return cluster_history(options).run();
}

} // namespace lockstep::simulation
