#include "daemon/lockstepd/node_probes.hpp"

#include <unistd.h>

#include <algorithm>
#include <bit>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/log/log.hpp"

namespace lockstep::daemon {

namespace {

using supervision::node_health;

constexpr arbiter::instant tick_interval = supervision::heartbeat_interval / 2;
constexpr std::size_t ticks_per_round = 4;
// The report of the health names every resource, so a node with more of them sends it less often.
constexpr std::size_t resources_reported_per_round = 100;
// This follows corosync's own detection.
constexpr arbiter::instant unreachable_after = 4 * tick_interval;
// A corosync that starts has its port for some seconds before it is a member.
constexpr arbiter::instant unreachable_after_answer = 10 * supervision::second;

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

} // namespace

node_probes::node_probes(const node_environment& env, parts use)
    : env_(env), use_(use),
      pacemaker_(env.loop, env.own_name(),
                 {[this] { return question_for_pacemaker(); }, [this] { publish(); }}),
      takeovers_(env.loop, resources_, pacemaker_,
                 [this](const std::string& name) { return front_end_of(name); }),
      directory_(env.loop, env_.store.path()), scheduling_(tick_interval),
      tick_(env.loop, [this] { tick(); }) {
    follow_node_list();
    tick_.set(std::chrono::nanoseconds(tick_interval));
}

void node_probes::follow_node_list() {
    auto before = std::exchange(others_, {});
    probes::network_watch::addresses addresses;
    for (const corosync::cluster_node& each : env_.cluster.nodes) {
        if (each.id == env_.cluster.self) {
            continue;
        }
        addresses[each.address] = each.id;
        const std::string address = fmt::format("{}:{}", each.address, env_.cluster.port);
        if (auto known = before.extract(each.id); known && known.mapped().address == address) {
            others_.insert(std::move(known));
        } else {
            others_.emplace(each.id, other_node{address, {each.address, env_.cluster.port}});
        }
    }
    cluster_network_.set_targets(addresses);
}

void node_probes::peer_reports(node_id from, const node_health& what) {
    const auto& reports = env_.core.health().reports();
    if (from != node().self) {
        watches_.peer_reported(reports.contains(from) ? reports.at(from) : node_health{}, what);
        if (takeovers_.peer_reported(what)) {
            takeovers_.poll();
            publish(); // the last check no longer counts
        }
    }
}

void node_probes::tick() {
    const arbiter::instant now = boot_time();
    scheduling_.tick(use_.group.corosync_pid(), now);
    cluster_network_.tick(now);
    replication_network_.tick(now);
    tick_.set(std::chrono::nanoseconds(tick_interval));
    if (++ticks_ % 2 == 0) {
        use_.group.responsive().beat(now);
    }
    probe_absent_nodes();
    if (ticks_ % ticks_per_round == 1 || services_.is_waiting()) {
        services_.poll();
    }
    if (ticks_ % ticks_per_round == 0) {
        watches_.ask(ticks_per_round * tick_interval);
    } else if (ticks_ % ticks_per_round == 1) {
        examine();
    }
}

bool node_probes::is_report_due() const {
    const std::size_t rounds =
        (watches_.all().size() + resources_reported_per_round - 1) / resources_reported_per_round;
    return rounds <= 1 || ticks_ / ticks_per_round % rounds == 0;
}

void node_probes::examine() {
    use_.services.report_all();
    examine_resources();
    takeovers_.poll();
    rehearsals_.poll();
    const auto before = node_faults_;
    examine_node();
    use_.fencing.look_at_devices();
    publish(is_report_due() || node_faults_ != before);
}

// Without a majority, only an answer of a fencing device shows that our own network works. A
// fencing request of an isolated node would arrive when its network returns, and hit a healthy
// Primary.
bool node_probes::may_be_isolated_itself(std::time_t since) const {
    if (node().arbiter.book().open()) {
        return false;
    }
    const auto devices = use_.fencing.fencer().facts().devices;
    return std::ranges::none_of(devices, [since](const fencing::device_facts& each) {
        return each.is == fencing::device_facts::health::good && each.monitored >= since;
    });
}

void node_probes::probe_absent_nodes() {
    const arbiter::instant now = boot_time();
    node_set unreachable;
    for (auto& [id, other] : others_) {
        if (in_corosync().empty() || in_corosync().contains(id)) {
            other.probe.stop();
            other.unreachable_at = arbiter::never;
        } else if (other.probe.poll()) {
            other.unreachable_at = now + unreachable_after_answer;
            other.answers_until = now + 2 * unreachable_after;
        } else if (other.unreachable_at == arbiter::never) {
            other.unreachable_at = now + unreachable_after;
            other.lost_at = std::time(nullptr);
            use_.fencing.fencer().check_devices_now();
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

std::set<std::string> node_probes::disks_that_hang_elsewhere() const {
    std::set<std::string> resources;
    for (const auto& [id, health] : env_.core.health().reports()) {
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

void node_probes::examine_resources() {
    const std::set<std::string> hung_elsewhere = disks_that_hang_elsewhere();
    const auto found = watches_.examine([&](const std::string& name) {
        return supervision::engine_context{.fence_handler = env_.core.fence_peer().of(name),
                                           .peer_disk_hangs = hung_elsewhere.contains(name)};
    });
    for (const auto& [name, resource] : resources_.all()) {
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
        env_.reload();
    }
}

void node_probes::examine_node() {
    node_faults_ = scheduling_.warnings();
    if (const std::string& fault = directory_.poll(boot_time()); !fault.empty()) {
        node_faults_.push_back(
            {"system-disk", "", fault + ", so the node cannot vote", "Check df and dmesg there"});
    } else if (directory_.is_slow()) {
        node_faults_.push_back(
            {"system-disk", "",
             "writes to " + env_.store.path() + " take seconds, which delays a failover",
             "Check that disk and its load", supervision::severity::degraded});
    }
    if (probes::is_full("/run")) {
        node_faults_.push_back({"system-disk", "", "/run is full, so services may fail to start",
                                "Check df /run and df -i /run there"});
    }
    if (in_corosync().empty() || use_.group.responsive().corosync_is_stalled()) {
        node_faults_.push_back(
            {"corosync", "",
             in_corosync().empty() ? "corosync does not run" : "corosync does not deliver messages",
             in_corosync().empty() || env_.cluster.quorum.device.empty()
                 ? "Run systemctl restart corosync there"
                 : "It may be waiting for the quorum device. If that lasts longer than "
                   "sync_timeout, "
                   "run systemctl restart corosync there"});
    }
    std::ranges::copy(links_.poll(env_.cluster, in_corosync()), std::back_inserter(node_faults_));
    // corosync-qdevice may start after this daemon.
    if (const auto fault = device_.poll(env_.cluster.quorum);
        fault && (device_.is_connected() || ticks_ * tick_interval > 5 * supervision::second)) {
        node_faults_.push_back(*fault);
    }
    for (const fencing::device_facts& each : use_.fencing.fencer().facts().devices) {
        if (each.is == decltype(each.is)::broken) {
            node_faults_.push_back(
                {"fencing-device", "",
                 fmt::format("the device {} does not work from this node", each.name),
                 "Check its address and password; lockstep status there shows the error"});
        }
    }
    if (is_report_due()) {
        std::set<std::string> served;
        for (const auto& [name, resource] : resources_.all()) {
            served.insert(name);
        }
        configuration_.poll(std::move(served), boot_time());
        edits_.poll();
    }
    std::ranges::copy(configuration_.faults(), std::back_inserter(node_faults_));
    feed_watchdog();
}

std::string node_probes::question_for_pacemaker() const {
    std::string lines;
    for (const auto& [name, resource] : resources_.all()) {
        if (resource->is_pacemakers()) {
            lines += "resource " + name;
            for (const node_id each : resource->terms().hosts_with_disks()) {
                lines += " " + env_.cluster.name_of(each);
            }
            lines += "\n";
        }
    }
    for (const node_id each : lines.empty() ? node_set{} : in_corosync()) {
        node_set others = in_corosync();
        others.erase(each);
        if (!corosync::would_be_quorate(env_.cluster, others, device_.is_connected())) {
            lines += "quorum " + env_.cluster.name_of(each) + "\n";
        }
        const fencing_outlook fencing = env_.core.health().fencing_of(each);
        lines += fmt::format("devices {} {}\n", env_.cluster.name_of(each),
                             fmt::join(fencing.pacemaker_devices, " "));
        if (!fencing.is_complete || !use_.fencing.fencer().facts().pacemaker_runs) {
            lines += "unknown " + env_.cluster.name_of(each) + "\n";
        }
    }
    return lines.empty() || !env_.cluster.quorum.two_node ? lines : lines + "two-node\n";
}

// The fencer looks for Pacemaker's devices only seldom by itself, because that may cost a login to
// each. A node without a replica has no forecast, and learns of a change from the others.
void node_probes::follow_pacemaker_devices() {
    std::set<std::uint32_t> digests;
    for (const auto& [id, health] : env_.core.health().reports()) {
        const auto any = std::ranges::find_if(health.takeovers, [](const auto& each) {
            return each.second.pacemaker && each.second.pacemaker->unknown.empty();
        });
        if (any != health.takeovers.end() && node().arbiter.book().members().contains(id)) {
            digests.insert(any->second.pacemaker->fencing_digest);
        }
    }
    if (!digests.empty() &&
        !std::ranges::includes(std::exchange(fencing_digests_, digests), digests)) {
        use_.fencing.fencer().look_for_pacemaker_devices();
    }
}

status::quorum_outlook node_probes::quorum_of(const local_resource& resource) const {
    const auto* const watch = resource.is_mesh() ? watches_.find(resource.name()) : nullptr;
    if (watch == nullptr || !watch->sample().state) {
        return {};
    }
    std::map<std::uint32_t, std::string> names;
    for (const arbiter::mesh_host& each : resource.terms().arbitration.mesh) {
        if (each.node != 0) {
            names[static_cast<std::uint32_t>(std::countr_zero(each.bit))] =
                env_.cluster.name_of(each.node);
        }
    }
    return status::quorum_outlook_of(*watch->sample().state, names);
}

std::string node_probes::front_end_of(const std::string& resource) const {
    const auto* const watch = watches_.find(resource);
    const auto* const state =
        watch != nullptr && watch->sample().state ? &*watch->sample().state : nullptr;
    return state != nullptr && !state->volumes.empty() ? state->volumes.front().chosen_front_end
                                                       : "";
}

std::optional<lockstep::health> node_probes::engine_health(const std::string& resource) const {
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

void node_probes::feed_watchdog() {
    const auto before = watchdog_.facts();
    if (const auto fed = watchdog_.feed(use_.configuration.watchdog()); !fed) {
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

node_health node_probes::own_health() const {
    node_health own;
    own.faults = node_faults_;
    address_leases_.add_to(own, resources_);
    // A resource without a record may be replicated to a host outside the cluster on purpose.
    for (const supervision::fault& each : use_.configuration.unknown_hosts()) {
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
    std::ranges::copy(env_.core.versions().faults(), std::back_inserter(own.faults));
    std::ranges::copy(edits_.faults(), std::back_inserter(own.faults));
    std::ranges::copy(use_.configuration.warnings(), std::back_inserter(own.faults));
    std::ranges::copy(takeovers_.faults(), std::back_inserter(own.faults));
    std::ranges::copy(services_.faults(), std::back_inserter(own.faults));
    for (const auto& [name, watch] : watches_.all()) {
        own.faults.insert(own.faults.end(), watch.found().faults.begin(),
                          watch.found().faults.end());
        if (const auto& seen = watch.sample().state;
            const auto percent = seen ? resync_percent(*seen) : std::nullopt) {
            own.resyncs[name] = *percent;
        }
        own.lacks_io_uring |= watch.sample().state && watch.sample().state->lacks_io_uring;
        if (watch.sample().state && !watch.distant_copies().empty()) {
            own.distant_copies[name] = watch.distant_copies();
        }
    }
    for (const auto& [name, resource] : resources_.all()) {
        if (auto reason = services_.unexamined(*resource)) {
            own.unexamined[name] = *std::move(reason);
        }
        if (resource->terms().has_disk) {
            const auto forecast = resource->is_pacemakers()
                                      ? std::optional(pacemaker_.forecast_of(name))
                                      : std::nullopt;
            own.takeovers[name].is_checked =
                takeovers_.is_checked(*resource) && (!forecast || forecast->unknown.empty());
            own.takeovers[name].pacemaker = forecast;
        }
        if (auto quorum = quorum_of(*resource); quorum != status::quorum_outlook{}) {
            own.quorums[name] = std::move(quorum);
        }
    }
    own.needs = services_.needs();
    rehearsals_.add_to(own);
    for (const fencing::node_facts& each : use_.fencing.fencer().facts().nodes) {
        if (each.node != node().self) {
            own.fencing[each.name] = {each.pacemaker_devices, each.has_working_method};
        }
    }
    return own;
}

void node_probes::publish(bool with_health) {
    events::probed found{{}, unreachable_, {}, use_.group.responsive().silent()};
    for (const auto& [name, watch] : watches_.all()) {
        found.resources[name] = {watch.found().obstacle, watch.found().disk_hangs};
    }
    for (const auto& [id, other] : others_) {
        if (boot_time() < other.answers_until) {
            found.reachable.insert(id);
        }
    }
    if (with_health) {
        found.health = own_health();
    }
    env_.post(found);
}

host_status node_probes::for_status() const {
    host_status made{[this](const std::string& name) { return engine_health(name); },
                     cluster_network_.warnings(node())};
    std::ranges::copy(replication_network_.warnings(node()),
                      std::back_inserter(made.path_warnings));
    for (const fencing::node_facts& each : use_.fencing.fencer().facts().nodes) {
        if (each.pacemaker || each.has_working_method) {
            made.fenceable.insert(each.node);
        }
    }
    return made;
}

} // namespace lockstep::daemon
