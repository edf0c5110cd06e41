#include "daemon/lockstepd/node_supervisor.hpp"

#include <algorithm>
#include <bit>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/lockstepd/health/io_uring_probe.hpp"
#include "daemon/lockstepd/log.hpp"
#include "daemon/services/steps/address_guard.hpp"

namespace lockstep::daemon {

namespace {

using supervision::node_health;

constexpr arbiter::instant tick_interval = supervision::heartbeat_interval / 2;
constexpr std::size_t ticks_per_round = 4;
// The report of the health names every resource, so a node with more of them sends it less often.
constexpr std::size_t resources_reported_per_round = 100;
// This follows corosync's own detection.
constexpr arbiter::instant unreachable_after = 4 * tick_interval;
// By then a lost node or a hung engine is known, if that is why a connection has ended.
constexpr arbiter::instant link_blamed_after = 6 * supervision::second;
// A corosync that starts has its port for some seconds before it is a member.
constexpr arbiter::instant unreachable_after_answer = 10 * supervision::second;
constexpr arbiter::instant fencing_repeated_after = 15 * supervision::second;

bool has_only_leased_addresses(const local_resource& resource) {
    return std::ranges::all_of(
        resource.terms().policy.services, [](const services::service_step& each) {
            return !each.after_settling || (each.address && services::has_lease(*each.address));
        });
}

// A verify has a progress too, but all its disks are UpToDate.
std::optional<unsigned> resync_percent(const control::snapshot& resource) {
    std::optional<unsigned> least;
    for (const control::connection_snapshot& connection : resource.connections) {
        for (const control::volume_snapshot& volume : resource.volumes) {
            const control::peer_device_snapshot& peer = connection.peer_device(volume.volume);
            if (peer.progress.running && (volume.state.disk != state::disk::up_to_date ||
                                          peer.state.peer_disk != state::disk::up_to_date)) {
                least = std::min(least.value_or(100), peer.progress.done_permille / 10);
            }
        }
    }
    return least;
}

void add_placement_warnings(const local_resource& resource, const cluster_placement& plan,
                            std::vector<supervision::fault>& into) {
    constexpr auto degraded = supervision::severity::degraded;
    if (!resource.is_serving()) {
        return;
    }
    if (const planned_move* const move = resource.cancelled_move()) {
        into.push_back({"service",
                        resource.name(),
                        move->cancellation(),
                        "Correct the cause, then repeat lockstep evict or standby",
                        degraded,
                        {},
                        supervision::fault_cause::move_cancelled,
                        move->cancellations()});
    }
    if (const std::string& rival = resource.decision().shares_node; !rival.empty()) {
        into.push_back(
            {"configuration", resource.name(),
             fmt::format("it runs on one node with {}, although they are to be apart", rival),
             "One of them moves as soon as another node can run it", degraded});
    }
    const resource_policy& policy = resource.terms().policy;
    if (!plan.follows_relations() &&
        (policy.is_spread || policy.with.size() + policy.apart.size() + policy.after.size() > 0)) {
        into.push_back({"configuration", resource.name(),
                        "its relations and placement have no effect beside an older lockstepd",
                        "Upgrade all nodes to 0.3.0 or later", degraded});
    }
}

void log_changes(const node_health& before, const node_health& after) {
    std::map<std::string_view, std::vector<supervision::fault>> known; // by resource
    for (const supervision::fault& each : before.faults) {
        known[each.resource].push_back(each);
    }
    for (const supervision::fault& each : after.faults) {
        if (std::ranges::count(known[each.resource], each) == 0) {
            log_error(fmt::format(
                "{}{} {}: {}. {}", each.resource.empty() ? "" : "resource " + each.resource + ": ",
                each.part, each.level == supervision::severity::failed ? "fault" : "warning",
                each.text, each.remedy));
        }
    }
    if (after.faults.empty() && !before.faults.empty()) {
        log_notice("this node has no more faults");
    }
}

} // namespace

node_supervisor::node_supervisor(qb_loop_t* loop, parts use)
    : loop_(loop), use_(std::move(use)),
      pacemaker_(loop, node().name,
                 {[this] { return question_for_pacemaker(); }, [this] { forecasts_changed(); }}),
      takeovers_(loop, use_.resources, pacemaker_,
                 [this](const std::string& name) { return front_end_of(name); }),
      directory_(loop, use_.state_directory), scheduling_(tick_interval),
      tick_(loop, [this] { tick(); }) {
    follow_node_list();
    publish();
    tick_.set(std::chrono::nanoseconds(tick_interval));
}

void node_supervisor::follow_node_list() {
    auto before = std::exchange(others_, {});
    probes::network_watch::addresses addresses;
    for (const corosync::cluster_node& each : use_.cluster.nodes) {
        if (each.id == use_.cluster.self) {
            continue;
        }
        addresses[each.address] = each.id;
        const std::string address = fmt::format("{}:{}", each.address, use_.cluster.port);
        if (auto known = before.extract(each.id); known && known.mapped().address == address) {
            others_.insert(std::move(known));
        } else {
            others_.emplace(each.id, other_node{address, {each.address, use_.cluster.port}});
        }
    }
    cluster_network_.set_targets(addresses);
}

// A member may have returned with another version, or after it was fenced.
void node_supervisor::group_changed(const node_set& members) {
    for (auto& [id, health] : health_) {
        if (id != node().self && members.contains(id) &&
            !node().arbiter.book().members().contains(id)) {
            health = {};
        }
    }
    is_told_ = false;
}

void node_supervisor::corosync_changed(const node_set& nodes) {
    in_corosync_ = nodes;
    probe_absent_nodes();
}

void node_supervisor::received(node_id from, const node_health& what) {
    if (from != node().self) {
        watches_.peer_reported(health_[from], what);
        health_[from] = what;
        remember_faults();
        follow_pacemaker_devices();
    }
    node().ports.changed();
}

void node_supervisor::tick() {
    const arbiter::instant now = node().ports.now();
    scheduling_.tick(use_.corosync_pid(), now);
    cluster_network_.tick(now);
    replication_network_.tick(now);
    tick_.set(std::chrono::nanoseconds(tick_interval));
    if (++ticks_ % 2 == 0) {
        use_.group.beat();
    }
    probe_absent_nodes();
    if (ticks_ % ticks_per_round == 1 || services_.is_waiting()) {
        services_.poll();
    }
    if (ticks_ % ticks_per_round == 0) {
        watches_.ask(ticks_per_round * tick_interval);
    } else if (ticks_ % ticks_per_round == 1) {
        examine();
    } else if (!is_told_) {
        is_told_ = use_.broadcast(health_.at(node().self));
    }
}

bool node_supervisor::is_report_due() const {
    const std::size_t rounds =
        (watches_.all().size() + resources_reported_per_round - 1) / resources_reported_per_round;
    return rounds <= 1 || ticks_ / ticks_per_round % rounds == 0;
}

void node_supervisor::examine() {
    examine_resources();
    takeovers_.poll();
    const auto before = node_faults_;
    examine_node();
    fence_stuck_nodes();
    pass_on_probes();
    if (is_report_due() || node_faults_ != before) {
        time_replication_faults();
        report_health();
        remember_faults();
    }
}

// Without a majority, only an answer of a fencing device shows that our own network works. A
// fencing request of an isolated node would arrive when its network returns, and hit a healthy
// Primary.
bool node_supervisor::may_be_isolated_itself(std::time_t since) const {
    if (node().arbiter.book().open()) {
        return false;
    }
    const auto devices = use_.fencer().facts().devices;
    return std::ranges::none_of(devices, [since](const fencing::device_facts& each) {
        return each.is == fencing::device_facts::health::good && each.monitored >= since;
    });
}

void node_supervisor::probe_absent_nodes() {
    const arbiter::instant now = node().ports.now();
    node_set unreachable;
    for (auto& [id, other] : others_) {
        if (in_corosync_.empty() || in_corosync_.contains(id)) {
            other.probe.stop();
            other.unreachable_at = arbiter::never;
        } else if (other.probe.poll()) {
            other.unreachable_at = now + unreachable_after_answer;
            other.answers_until = now + 2 * unreachable_after;
        } else if (other.unreachable_at == arbiter::never) {
            other.unreachable_at = now + unreachable_after;
            other.lost_at = std::time(nullptr);
            use_.fencer().check_devices_now();
        } else if (may_be_isolated_itself(other.lost_at)) {
            other.unreachable_at = std::max(other.unreachable_at, now + 3 * tick_interval);
        } else if (now >= other.unreachable_at) {
            unreachable.insert(id);
        }
    }
    if (std::exchange(unreachable_, unreachable) != unreachable) {
        publish();
    }
}

std::set<std::string> node_supervisor::disks_that_hang_elsewhere() const {
    std::set<std::string> resources;
    for (const auto& [id, health] : health_) {
        if (id == node().self || !node().arbiter.book().members().contains(id)) {
            continue;
        }
        for (const supervision::fault& each : health.faults) {
            if (each.cause == supervision::fault_cause::disk_hangs) {
                resources.insert(each.resource);
            }
        }
    }
    return resources;
}

void node_supervisor::examine_resources() {
    const std::set<std::string> hung_elsewhere = disks_that_hang_elsewhere();
    const auto found = watches_.examine([&](const std::string& name) {
        return supervision::engine_context{.fence_handler = use_.fence_calls(name),
                                           .peer_disk_hangs = hung_elsewhere.contains(name)};
    });
    for (const auto& [name, resource] : use_.resources.all()) {
        if (resource->escalated() >= escalation::watchdog && watchdog_.starve()) {
            const auto timeout_s = watchdog_.facts()->timeout_s;
            log_error(fmt::format(
                "resource {}: the watchdog resets this node, because the "
                "services cannot be stopped{}",
                name, timeout_s ? fmt::format("; its time-out is {} s", *timeout_s) : ""));
        }
    }
    replication_network_.set_targets(found.peers);
    if (found.wants_reload) {
        log_notice("reading the configuration again, because an engine's differs from it");
        use_.reload();
    }
}

void node_supervisor::examine_node() {
    node_faults_ = scheduling_.warnings();
    if (const std::string& fault = directory_.poll(node().ports.now()); !fault.empty()) {
        node_faults_.push_back(
            {"system-disk", "", fault + ", so the node cannot vote", "Check df and dmesg there"});
    } else if (directory_.is_slow()) {
        node_faults_.push_back(
            {"system-disk", "",
             "writes to " + use_.state_directory + " take seconds, which delays a failover",
             "Check that disk and its load", supervision::severity::degraded});
    }
    // The in-kernel DRBD needs no io_uring, and gives no sample.
    if (std::ranges::any_of(watches_.all(), [](const auto& each) {
            return each.second.sample().state || each.second.sample().has_died;
        })) {
        if (auto warning = probes::io_uring_warning()) {
            node_faults_.push_back(*std::move(warning));
        }
    }
    if (probes::is_full("/run")) {
        node_faults_.push_back({"system-disk", "", "/run is full, so services may fail to start",
                                "Check df /run and df -i /run there"});
    }
    if (in_corosync_.empty() || use_.group.corosync_is_stalled()) {
        node_faults_.push_back(
            {"corosync", "",
             in_corosync_.empty() ? "corosync does not run" : "corosync does not deliver messages",
             "Run systemctl restart corosync there"});
    }
    if (!use_.cluster.quorum.device.empty() && !reaches_device_ &&
        ticks_ * tick_interval > 5 * supervision::second) {
        node_faults_.push_back(
            {"quorum-device", "",
             fmt::format("the quorum device {} is not connected", use_.cluster.quorum.device_host),
             "Run corosync-qdevice-tool -s there, and check corosync-qnetd on that host",
             supervision::severity::degraded});
    }
    for (const fencing::device_facts& each : use_.fencer().facts().devices) {
        if (each.is == decltype(each.is)::broken) {
            node_faults_.push_back(
                {"fencing-device", "",
                 fmt::format("the device {} does not work from this node", each.name),
                 "Check its address and password; lockstep status there shows the error"});
        }
    }
    if (is_report_due()) {
        std::set<std::string> served;
        for (const auto& [name, resource] : use_.resources.all()) {
            served.insert(name);
        }
        configuration_.poll(std::move(served), node().ports.now());
    }
    std::ranges::copy(configuration_.faults(), std::back_inserter(node_faults_));
    feed_watchdog();
}

std::string node_supervisor::question_for_pacemaker() const {
    std::string lines;
    for (const auto& [name, resource] : use_.resources.all()) {
        if (resource->is_pacemakers()) {
            lines += "resource " + name;
            for (const node_id each : resource->terms().hosts_with_disks()) {
                lines += " " + use_.cluster.name_of(each);
            }
            lines += "\n";
        }
    }
    for (const node_id each : lines.empty() ? node_set{} : in_corosync_) {
        node_set others = in_corosync_;
        others.erase(each);
        if (!corosync::would_be_quorate(use_.cluster, others, reaches_device_)) {
            lines += "quorum " + use_.cluster.name_of(each) + "\n";
        }
        const supervision::fencing_outlook fencing = fencing_of(each);
        lines += fmt::format("devices {} {}\n", use_.cluster.name_of(each),
                             fmt::join(fencing.pacemaker_devices, " "));
        if (!fencing.is_complete || !use_.fencer().facts().pacemaker_runs) {
            lines += "unknown " + use_.cluster.name_of(each) + "\n";
        }
    }
    return lines;
}

void node_supervisor::forecasts_changed() {
    publish();
    follow_pacemaker_devices();
    node().ports.changed();
}

// The fencer looks for Pacemaker's devices only seldom by itself, because that may cost a login to
// each. A node without a replica has no forecast, and learns of a change from the others.
void node_supervisor::follow_pacemaker_devices() {
    std::set<std::uint32_t> digests;
    for (const auto& [id, health] : health_) {
        const auto any = std::ranges::find_if(health.takeovers, [](const auto& each) {
            return each.second.pacemaker && each.second.pacemaker->unknown.empty();
        });
        if (any != health.takeovers.end() && node().arbiter.book().members().contains(id)) {
            digests.insert(any->second.pacemaker->fencing_digest);
        }
    }
    if (!digests.empty() &&
        !std::ranges::includes(std::exchange(fencing_digests_, digests), digests)) {
        use_.fencer().look_for_pacemaker_devices();
    }
}

supervision::fencing_outlook node_supervisor::fencing_of(node_id target) const {
    node_set survivors = node().arbiter.book().members();
    survivors.erase(target);
    return supervision::fencing_outlook_of(use_.cluster.name_of(target), survivors, health_);
}

status::quorum_outlook node_supervisor::quorum_of(const local_resource& resource) const {
    const auto* const watch = resource.is_mesh() ? watches_.find(resource.name()) : nullptr;
    if (watch == nullptr || !watch->sample().state) {
        return {};
    }
    std::map<std::uint32_t, std::string> names;
    for (const arbiter::mesh_host& each : resource.terms().arbitration.mesh) {
        if (each.node != 0) {
            names[static_cast<std::uint32_t>(std::countr_zero(each.bit))] =
                use_.cluster.name_of(each.node);
        }
    }
    return status::quorum_outlook_of(*watch->sample().state, names);
}

std::string node_supervisor::front_end_of(const std::string& resource) const {
    const auto* const watch = watches_.find(resource);
    const auto* const state =
        watch != nullptr && watch->sample().state ? &*watch->sample().state : nullptr;
    return state != nullptr && !state->volumes.empty() ? state->volumes.front().chosen_front_end
                                                       : "";
}

std::optional<lockstep::health> node_supervisor::engine_health(const std::string& resource) const {
    const auto* const watch = watches_.find(resource);
    if (watch == nullptr) {
        return std::nullopt;
    }
    const supervision::engine_sample& sample = watch->sample();
    if (sample.has_died || sample.silent_for >= 2 * supervision::second) {
        return sample.has_died ? health_of_dead_engine() : health_of_silent_engine();
    }
    return sample.state ? std::optional(health_of(*sample.state)) : std::nullopt;
}

const supervision::takeover_outlook*
node_supervisor::outlook_of(const std::string& resource) const {
    const supervision::takeover_outlook* found = nullptr;
    for (const auto& [id, reported] : health_) {
        const auto its = reported.takeovers.find(resource);
        if (its != reported.takeovers.end() &&
            (id == node().self ||
             (found == nullptr && node().arbiter.book().members().contains(id)))) {
            found = &its->second;
        }
    }
    return found;
}

void node_supervisor::feed_watchdog() {
    const auto before = watchdog_.facts();
    if (const auto fed = watchdog_.feed(use_.watchdog); !fed) {
        node_faults_.push_back({"watchdog", "", fed.error().text()});
    }
    const auto& armed = watchdog_.facts();
    if (armed && armed != before) {
        log_notice(armed->text());
    }
    if (armed && !armed->defect().empty() && !watchdog_.is_starved()) {
        node_faults_.push_back({"watchdog", "", armed->defect(),
                                "Change the options of its driver, or use softdog",
                                supervision::severity::degraded});
    }
}

void node_supervisor::fence_stuck_nodes() {
    const arbiter::ledger& book = node().arbiter.book();
    for (const auto& [id, health] : health_) {
        const auto executor = std::ranges::find_if(
            book.members(), [victim = id](node_id each) { return each != victim; });
        if (health.needs_fencing && book.open() && book.members().contains(id) &&
            executor != book.members().end() && *executor == node().self &&
            node().ports.now() >= fence_again_at_[id]) {
            fence_again_at_[id] = node().ports.now() + fencing_repeated_after;
            use_.fence_if_possible(id);
        }
    }
}

node_health node_supervisor::own_health() const {
    node_health own;
    own.standby = use_.resources.is_leaving();
    own.maintenance = use_.maintenance;
    own.faults = node_faults_;
    // A resource without a record may be replicated to a host outside the cluster on purpose.
    for (const supervision::fault& each : use_.unknown_hosts) {
        const auto& records = node().arbiter.book().state().resources;
        if (const auto found = records.find(each.resource);
            found != records.end() && !found->second.removed) {
            own.faults.push_back(each);
        }
    }
    if (crash_loop_.is_suspected()) {
        own.faults.push_back({"lockstepd", "",
                              "the previous lockstepd died within seconds of its start",
                              "See journalctl -u lockstepd there"});
    }
    std::ranges::copy(use_.faults_of_files(), std::back_inserter(own.faults));
    std::ranges::copy(takeovers_.faults(), std::back_inserter(own.faults));
    std::ranges::copy(services_.faults(), std::back_inserter(own.faults));
    for (const auto& [name, watch] : watches_.all()) {
        own.faults.insert(own.faults.end(), watch.found().faults.begin(),
                          watch.found().faults.end());
        if (const auto& seen = watch.sample().state;
            const auto percent = seen ? resync_percent(*seen) : std::nullopt) {
            own.resyncs[name] = *percent;
        }
        if (watch.sample().state && !watch.distant_copies().empty()) {
            own.distant_copies[name] = watch.distant_copies();
        }
    }
    for (const auto& [name, resource] : use_.resources.all()) {
        add_placement_warnings(*resource, node().plan, own.faults);
        if (auto reason = services_.unexamined(*resource)) {
            own.unexamined[name] = *std::move(reason);
        }
        own.needs_fencing |= resource->escalated() == escalation::fencing;
        if (resource->terms().has_disk) {
            own.settings[name] = supervision::digest_of(resource->terms());
            const auto forecast = resource->is_pacemakers()
                                      ? std::optional(pacemaker_.forecast_of(name))
                                      : std::nullopt;
            own.takeovers[name] = {std::string(name_of(resource->terms().policy.by)),
                                   resource->terms().protects && !resource->terms().two_primaries,
                                   takeovers_.is_checked(*resource) &&
                                       (!forecast || forecast->unknown.empty()),
                                   forecast};
        }
        if (auto peers = supervision::unconnected_peers(*resource); !peers.empty()) {
            own.unconnected[name] = std::move(peers);
        }
        if (has_only_leased_addresses(*resource)) {
            own.leased_addresses.insert(name);
        }
        if (auto quorum = quorum_of(*resource); quorum != status::quorum_outlook{}) {
            own.quorums[name] = std::move(quorum);
        }
        if (resource->doubt()) {
            own.doubts.insert(name);
        }
    }
    // There is no fencer yet while this object is constructed.
    for (const fencing::node_facts& each :
         ticks_ != 0 ? use_.fencer().facts().nodes : std::vector<fencing::node_facts>{}) {
        if (each.node != node().self) {
            own.fencing[each.name] = {each.pacemaker_devices, each.has_working_method};
        }
    }
    return own;
}

void node_supervisor::publish() {
    pass_on_probes();
    report_health();
}

void node_supervisor::pass_on_probes() {
    for (const auto& [name, resource] : use_.resources.all()) {
        const auto* const watch = watches_.find(name);
        probed_facts facts{watch != nullptr ? watch->found().obstacle : "",
                           use_.maintenance.contains(name),
                           unreachable_,
                           {},
                           watch != nullptr && watch->found().disk_hangs};
        for (const auto& [id, health] : health_) {
            if (health.leased_addresses.contains(name)) {
                facts.leased_addresses.insert(id);
            }
        }
        resource->probed(facts);
    }
}

void node_supervisor::report_health() {
    node_health& own = health_[node().self];
    const node_health before = std::exchange(own, own_health());
    if (before != own || !is_told_) {
        log_changes(before, own);
        is_told_ = use_.broadcast(own);
    }
}

void node_supervisor::time_replication_faults() {
    auto before = std::exchange(disconnected_since_, {});
    for (const supervision::node_fault& each : suspected_faults()) {
        if (each.what.part == "replication") {
            disconnected_since_.insert(
                *before.try_emplace({each.node, each.what.resource}, node().ports.now()).first);
        }
    }
}

std::vector<supervision::node_fault> node_supervisor::faults() const {
    node_set online = node().arbiter.book().members();
    online.insert(node().self);
    auto all = recent_.added_to(present_faults(), online);
    // A node that was off explains the interruption of its paths.
    const auto is_explained = [&all](const supervision::node_fault& path) {
        return path.what.level == supervision::severity::recovered &&
               std::ranges::any_of(all, [&](const supervision::node_fault& each) {
                   return each.node == path.node &&
                          (each.what.part == "node" || each.what.part == path.what.part);
               });
    };
    for (const probes::network_watch* network : {&cluster_network_, &replication_network_}) {
        for (supervision::node_fault& each : network->warnings(node())) {
            if (!is_explained(each)) {
                all.push_back(std::move(each));
            }
        }
    }
    return all;
}

// The nodes that are still missing while a cluster starts are not worth remembering.
void node_supervisor::remember_faults() {
    const auto present = present_faults();
    const bool has_fault = std::ranges::any_of(present, [](const supervision::node_fault& each) {
        return each.what.level == supervision::severity::failed;
    });
    has_started_ |= (!has_fault && node().arbiter.book().open()) ||
                    ticks_ * tick_interval > 60 * supervision::second;
    if (has_started_) {
        recent_.note(present, node().ports.now());
    }
}

std::vector<supervision::node_fault> node_supervisor::present_faults() const {
    auto all = suspected_faults();
    std::erase_if(all, [this](const supervision::node_fault& each) {
        const auto since = disconnected_since_.find({each.node, each.what.resource});
        return each.what.part == "replication" &&
               (since == disconnected_since_.end() ||
                node().ports.now() < since->second + link_blamed_after);
    });
    return all;
}

std::vector<supervision::node_fault> node_supervisor::suspected_faults() const {
    node_set reachable;
    for (const auto& [id, other] : others_) {
        if (node().ports.now() < other.answers_until) {
            reachable.insert(id);
        }
    }
    return supervision::cluster_faults(
        {node(), health_, in_corosync_, use_.group.silent(), reachable});
}

} // namespace lockstep::daemon
