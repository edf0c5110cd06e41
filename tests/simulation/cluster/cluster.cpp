#include "simulation/cluster/cluster.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "simulation/world/trace_digest.hpp"

namespace lockstep::simulation {

namespace {

// Corosync's token, and what comes until the members agree.
constexpr instant loss_noticed_within = 2 * second;
constexpr instant return_noticed_within = 500 * millisecond;

} // namespace

cluster::cluster(world& of, std::uint64_t seed, const cluster_settings& settings)
    : engines(of), settings_(settings), daemons_(seed, settings.nodes) {
    found();
    daemons_.on_bytes = [this](node_id from, const_byte_span bytes) {
        trace({now(), from}, bytes);
    };
    std::vector<arbiter::test::whole_daemon*> all;
    for (node_id id = 1; id <= settings_.nodes; ++id) {
        machines_[id] = {};
        processes_.push_back(
            std::make_unique<daemon_process>(engines, daemons_.at(id), size(), settings_.daemon));
        at(id).on_fence = [this, id](node_id which) { fence(id, which); };
        at(id).on_start = [this, id] { tell_of_corosync(id); };
        daemons_.at(id).around = this;
        all.push_back(&at(id));
    }
    daemons_.run_daemons(all);
    engines.on_event = [this] { after_event(); };
    for (node_id id = 1; has_engine(id); ++id) {
        if (!engine_up(id)) {
            start_engine(id);
        }
    }
}

cluster::~cluster() {
    engines.on_event = nullptr;
    for (auto& each : engines.nodes) {
        each->on_changed = nullptr;
        each->on_helper = nullptr;
    }
}

// lockstep init, add-node, create.
void cluster::found() {
    daemons_.settle();
    arbiter::ledger& book = *daemons_.at(1).book;
    book.found_cluster(0xC1, 1);
    daemons_.settle();
    arbiter::vote_list all;
    for (node_id id = 1; id <= settings_.nodes; ++id) {
        all[id] = 1;
    }
    book.propose_cluster(arbiter::set_nodes{all});
    daemons_.settle();
    std::vector<arbiter::change> changes{arbiter::create_resource{7}};
    if (engines.size() == 2) { // the Primary of a mesh reports the disks in sync itself
        changes.insert(changes.end(), {arbiter::found_set{1}, arbiter::join_set{2}});
    }
    for (const arbiter::change& each : changes) {
        book.propose(daemon_process::resource_name, each);
        daemons_.settle();
    }
    record_ = *book.committed_resource(daemon_process::resource_name);
}

bool cluster::is_primary(node_id id) const {
    return engine_up(id) && engines.nodes[id - 1]->state().role == state::role::primary;
}

arbiter::pair_arbiter::reason cluster::waits_for(node_id id) {
    return at(id).core()->node().arbiter.resource(daemon_process::resource_name)->waits_for();
}

// --- nodes ---

void cluster::start_engine(node_id id) {
    node& its = *engines.nodes[id - 1];
    engines.start_engine(id - 1);
    for (volume_number number = 0; number < engines.volumes() && engines.has_disk(id - 1);
         ++number) {
        its.attach(number, [](const replica::outcome&) {});
    }
    connect_soon(id, its.incarnation());
}

// A mesh refuses to connect during an attach, and `drbdadm up` waits for the attach anyway.
void cluster::connect_soon(node_id id, std::uint64_t incarnation) {
    engines.events.after(engines.random.below(50 * millisecond), [this, id, incarnation] {
        const node& its = *engines.nodes[id - 1];
        if (!its.alive() || its.incarnation() != incarnation) {
            return;
        }
        if (engines.size() > 2 && its.state().disk == state::disk::attaching) {
            connect_soon(id, incarnation);
            return;
        }
        for (unsigned other = 0; other < engines.size(); ++other) {
            if (other != its.side()) {
                engines.connect(its.side(), other);
            }
        }
    });
}

void cluster::start_daemon(node_id id) {
    daemons_.start(id);
}

void cluster::kill_engine(node_id id) {
    engines.say(id - 1, "THE ENGINE IS KILLED");
    engines.nodes[id - 1]->kill();
    at(id).engine_ended();
}

void cluster::replace_engine(node_id id) {
    node& its = *engines.nodes[id - 1];
    if (its.replace_engine([this, id] { at(id).engine_replaced(); }) &&
        engines.random.percent(50)) {
        its.stand_still(engines.random.below(3 * second)); // its start takes a while
    }
}

void cluster::kill_daemon(node_id id, bool with_state) {
    if (has_engine(id)) {
        engines.say(id - 1, "THE DAEMON IS KILLED");
    }
    daemon_ends(id, with_state);
}

void cluster::daemon_ends(node_id id, bool with_state) {
    daemons_.pause(id, false);
    daemons_.crash(id, with_state);
}

void cluster::power_off(node_id id, bool with_state) {
    machine& its = machines_.at(id);
    if (!its.powered) {
        return;
    }
    if (has_engine(id)) {
        engines.say(id - 1, "LOSES POWER");
        if (on_power_loss) {
            on_power_loss(id);
        }
    }
    ++power_losses_;
    its.powered = false;
    its.still = false;
    ++its.boot;
    ++its.device_connection;
    network_changes(loss_noticed_within);
    daemons_.pause(id, false);
    if (daemon_up(id)) {
        daemon_ends(id, with_state);
    }
    at(id).power_lost();
    if (engine_up(id)) {
        engines.nodes[id - 1]->crash(engines.random.percent(30));
        at(id).engine_ended();
    } else if (has_engine(id)) {
        engines.nodes[id - 1]->lose_cache();
    }
}

void cluster::power_on(node_id id) {
    machine& its = machines_.at(id);
    if (its.powered) {
        return;
    }
    its.powered = true;
    network_changes(return_noticed_within);
    start_daemon(id);
    if (has_engine(id)) {
        start_engine(id);
    }
}

void cluster::mend(node_id id) {
    power_on(id);
    if (stands_still(id)) {
        return;
    }
    if (!daemon_up(id)) {
        start_daemon(id);
    }
    if (has_engine(id)) {
        if (!engine_up(id)) {
            start_engine(id);
        }
        attach_lost_disk(id);
    }
}

void cluster::attach_lost_disk(node_id id) {
    node& its = *engines.nodes[id - 1];
    its.data_disk(0).faults.dead = false;
    if (its.alive() && engines.has_disk(id - 1) && its.state().disk == state::disk::diskless &&
        its.data_disk(0).under_way() == 0) {
        its.attach(0, [](const replica::outcome&) {});
    }
}

faults::machines cluster::machines() {
    return {.power_off = [this](unsigned id) { power_off(id + 1); },
            .power_on = [this](unsigned id) { power_on(id + 1); },
            .kill_engine = [this](unsigned id) { kill_engine(id + 1); }};
}

void cluster::stand_still(node_id id, instant time) {
    machine& its = machines_.at(id);
    if (!its.powered || its.still) {
        return;
    }
    its.still = true;
    ++its.device_connection; // the device closes that of a silent node
    tell_of_corosync(id);
    daemons_.pause(id, true);
    if (has_engine(id)) {
        engines.say(id - 1, "STANDS STILL");
        engines.nodes[id - 1]->stand_still(time);
    }
    at(id).pause(true);
    network_changes(loss_noticed_within);
    engines.events.after(time, [this, id, boot = its.boot] {
        if (machines_.at(id).boot == boot) {
            go_on(id);
        }
    });
}

void cluster::go_on(node_id id) {
    machines_.at(id).still = false;
    daemons_.pause(id, false);
    if (has_engine(id)) {
        engines.say(id - 1, "GOES ON");
    }
    at(id).pause(false);
    network_changes(return_noticed_within);
    if (on_waking) {
        on_waking(id);
    }
}

bool cluster::may_lose_state(node_id id) {
    unsigned others = 0;
    for (node_id each = 1; each <= size(); ++each) {
        const auto& kept = daemons_.at(each).disk;
        others += each != id && kept && kept->votes ? 1 : 0;
    }
    return others > size() / 2;
}

// --- machines that are copied or exchanged ---

cluster::machine_image cluster::image_of(node_id id) {
    return {daemons_.at(id).disk, engine(id)->data_disk(0).snapshot()};
}

void cluster::restore(node_id id, const machine_image& from) {
    restored_.insert(id);
    daemons_.at(id).disk = from.state;
    engine(id)->data_disk(0).restore(from.blocks);
}

void cluster::replace_machine(node_id id) {
    daemons_.at(id).disk.reset();
    engine(id)->replace_disk(0);
}

void cluster::plug_cable(node_id id, bool is_plugged) {
    machine& its = machines_.at(id);
    its.is_plugged = is_plugged;
    its.part = is_plugged ? 0 : 100 + id;
    ++its.device_connection;
    engines.cut_off(id - 1, !is_plugged);
    network_changes(is_plugged ? return_noticed_within : loss_noticed_within);
}

// --- corosync's network ---

void cluster::split(const std::map<node_id, unsigned>& parts) {
    for (auto& [id, its] : machines_) {
        const auto found = parts.find(id);
        its.part = found == parts.end() ? 0 : found->second;
    }
    network_changes(loss_noticed_within);
}

// Nobody knows yet; each finds out by itself. Whoever stands still is in nobody's part.
void cluster::network_changes(instant noticed_within) {
    std::map<node_id, unsigned> parts;
    node_set unaware;
    std::map<unsigned, instant> aware;
    for (auto& [id, its] : machines_) {
        parts[id] = its.powered && !its.still ? its.part : 1000 + id;
        unaware.insert(id);
        const bool together = engines.random.percent(70);
        instant when = now() + noticed_within / 2 + engines.random.below(noticed_within / 2);
        when = together ? aware.emplace(parts[id], when).first->second : when;
        its.aware = when;
        engines.events.at(when, [this, id = id, when] { notice(id, when); });
    }
    daemons_.unaware(unaware);
    daemons_.split(parts);
}

void cluster::notice(node_id id, instant when) {
    if (machines_.at(id).aware != when || machines_.at(id).still) {
        return;
    }
    machines_.at(id).aware = 0;
    tell_of_corosync(id);
    node_set unaware;
    for (const auto& [each, its] : machines_) {
        if (its.aware != 0) {
            unaware.insert(each);
        }
    }
    daemons_.unaware(unaware);
}

// The algorithm ffsplit keeps no record. It votes for one node until that one's connection ends,
// and then for the other, however stale that is.
bool cluster::has_vote_of_device(node_id id) {
    const machine& other = machines_.at(3 - id);
    if (!other.powered || other.still) {
        device_votes_for_ = id;
    } else if (device_votes_for_ == 0) {
        device_votes_for_ = static_cast<node_id>(engines.random.between(1, 2));
    }
    if (device_votes_for_ == id) { // the other node has confirmed the withdrawal of its vote
        at(3 - id).post_soon(daemon::events::corosync_changed{{3 - id}, false});
    }
    return device_votes_for_ == id;
}

void cluster::tell_of_corosync(node_id id) {
    const machine& own = machines_.at(id);
    node_set nodes{id};
    for (const auto& [each, its] : machines_) {
        if (its.powered && !its.still && !own.still && its.part == own.part) {
            nodes.insert(each);
        }
    }
    bool is_quorate = 2 * nodes.size() > size();
    if (settings_.daemon.quorum_device) {
        device_votes_for_ = is_quorate && own.powered ? 0 : device_votes_for_;
        is_quorate = is_quorate || (!own.still && own.is_plugged && has_vote_of_device(id));
        at(id).post_soon(
            daemon::events::device_connected{own.is_plugged ? own.device_connection : 0});
    }
    at(id).post_soon(daemon::events::link_reported{own.is_plugged});
    at(id).post_soon(daemon::events::corosync_changed{nodes, is_quorate});
}

bool cluster::is_whole() {
    for (node_id id = 1; id <= size(); ++id) {
        const arbiter::test::member& its = daemons_.at(id);
        if (!its.up() || !its.running_ledger()->open() ||
            its.running_ledger()->members().size() != size()) {
            return false;
        }
    }
    return true;
}

// --- what the arbiters ask for ---

void cluster::fence(node_id id, node_id which) {
    const bool works = settings_.daemon.fencing_device && engines.random.percent(75);
    const instant takes = settings_.daemon.fencing_device ? 2 * second : millisecond;
    engines.events.after(engines.random.below(takes), [this, id, which, works] {
        if (works) {
            power_off(which);
        }
        at(id).post_soon(daemon::events::node_fenced{which, works});
    });
}

void cluster::committed(node_id /*at*/, const arbiter::resource_record& record) {
    if (record_.at < record.at) {
        record_ = record;
        if (engines.verbose) {
            fmt::print("{:12.6f} record {}.{}: primary {}, in sync {}\n",
                       static_cast<double>(now()) / 1e9, record.at.view, record.at.counter,
                       record.primary.value_or(0), fmt::join(record.in_sync, " "));
        }
    }
}

// --- the queue ---

void cluster::after_event() {
    if (!work_due_ && daemons_.has_work()) {
        work_due_ = true;
        engines.events.after(engines.random.between(5'000, 200'000), [this] { work(); });
    }
    if (!daemons_.fault().empty()) {
        engines.fail_with(daemons_.fault());
    }
    if (on_event) {
        on_event();
    }
}

void cluster::work() {
    work_due_ = false;
    daemons_.step();
    for (node_id id = 1; id <= size(); ++id) {
        if (const arbiter::ledger* const book = daemons_.at(id).running_ledger();
            book != nullptr && !std::ranges::includes(restored_, book->restored_members())) {
            engines.fail_with(fmt::format("daemon {} wrongly takes a node for restored", id));
        }
    }
}

std::string cluster::describe() {
    std::string text =
        fmt::format("record {}.{}: primary {}, in sync {}", record_.at.view, record_.at.counter,
                    record_.primary.value_or(0), fmt::join(record_.in_sync, " "));
    text += engines.describe();
    for (node_id id = 1; has_engine(id); ++id) {
        text += fmt::format("\n    the daemon of node {} {}", id - 1,
                            daemon_up(id) ? "says: " + at(id).explain().why : "is down");
    }
    for (node_id id = 1; id <= size(); ++id) {
        const arbiter::test::member& its = daemons_.at(id);
        if (its.up()) {
            text += fmt::format("\n    daemon {}: {} view {} of nodes {}{}", id,
                                its.running_ledger()->open() ? "open" : "no",
                                its.running_ledger()->view(),
                                fmt::join(its.running_ledger()->members(), " "),
                                its.running_ledger()->state().votes ? "" : ", without a vote");
        }
    }
    return text;
}

} // namespace lockstep::simulation
