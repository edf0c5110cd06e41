#include "daemon/core/status.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "daemon/resource/resource_report.hpp"

namespace lockstep::daemon {

namespace {

using status::cluster_status;
using supervision::node_health;

const node_health& health_on(const node_core& core, node_id node) {
    static const node_health unreported;
    const auto found = core.health().reports().find(node);
    return found != core.health().reports().end() ? found->second : unreported;
}

template <class Map>
std::optional<typename Map::mapped_type> value_in(const Map& all, const std::string& key) {
    const auto found = all.find(key);
    return found != all.end() ? std::optional(found->second) : std::nullopt;
}

cluster_status::replica replica_of(const node_core& core, node_id node,
                                   const arbiter::report::entry& said) {
    constexpr std::array service_words = {"none",    "stopped",  "starting",
                                          "running", "stopping", "failed"};
    const node_health& health = health_on(core, node);
    const auto* const record = core.book().committed_resource(said.resource);
    const auto outlook = health.takeovers.find(said.resource);
    cluster_status::replica made;
    made.id = node;
    made.node = core.node().cluster.name_of(node);
    made.is_running = said.running;
    made.primary = said.running && said.primary;
    made.is_up_to_date = said.running && said.up_to_date;
    made.current = made.is_up_to_date && record != nullptr && record->in_sync.contains(node);
    made.connected = said.running && said.connected;
    made.able = said.running && said.able;
    made.trouble = said.trouble.text();
    made.trouble_kind = said.trouble.word();
    made.was_forced = said.trouble.forced != arbiter::trouble::force::none;
    made.services = service_words.at(static_cast<std::size_t>(said.services));
    made.is_checked = outlook != health.takeovers.end() && outlook->second.is_checked;
    made.rehearsal = outlook != health.takeovers.end() ? outlook->second.rehearsal : std::nullopt;
    made.resync_percent = said.up_to_date ? std::nullopt : value_in(health.resyncs, said.resource);
    made.quorum = value_in(health.quorums, said.resource).value_or(status::quorum_outlook{});
    made.is_in_doubt = health.doubts.contains(said.resource);
    if (said.primary) { // a daemon of 0.3.0 sends a report, but examines no service
        made.unexamined = health == node_health{}
                              ? "lockstepd has not reported yet"
                              : value_in(health.unexamined, said.resource).value_or("");
    }
    return made;
}

// The scheduler on one node cannot know that Pacemaker hangs on another.
void add_outlook(const node_core& core, cluster_status::resource& into) {
    const supervision::takeover_outlook* const outlook = core.health().outlook_of(into.name);
    if (outlook == nullptr) {
        return;
    }
    into.promotion = outlook->promotion;
    into.protects = outlook->protects;
    into.pacemaker = outlook->pacemaker;
    for (const node_id each : core.book().members()) {
        const auto its = value_in(health_on(core, each).takeovers, into.name);
        if (into.pacemaker && into.pacemaker->unknown.empty() && its && its->pacemaker) {
            into.pacemaker->unknown = its->pacemaker->unknown;
        }
    }
}

void add_local_parts(const local_resource& here, cluster_status::resource& into) {
    into.promotion = name_of(here.terms().policy.by);
    into.protects = here.terms().protects && !here.terms().two_primaries;
    if (here.is_mesh()) {
        into.has_all_hosts = has_all_hosts(here);
    }
    for (const services::step_facts& each : here.services().steps) {
        into.steps.push_back({each.name, std::string(name_of(each.state)), each.problem});
    }
}

cluster_status::resource resource_of(const node_core& core, const host_status& host,
                                     const std::string& name) {
    const node_situation& node = core.node();
    cluster_status::resource made;
    made.name = name;
    made.recorded = core.book().committed_resource(name) != nullptr;
    if (const auto* const record = node.last_record(name)) {
        made.was_recorded = true;
        made.held = made.recorded && record->held;
        made.last_record = {record->primary ? node.cluster.name_of(*record->primary) : "",
                            {},
                            record->held,
                            record->moving};
        for (const node_id each : record->in_sync) {
            made.last_record->in_sync.push_back(node.cluster.name_of(each));
        }
    }
    made.maintenance = core.notes().maintenance().contains(name);
    add_outlook(core, made);
    for (const auto& [id, said] : node.reports.of(name)) {
        made.replicas.push_back(replica_of(core, id, said));
        // Only the Primary knows the lag.
        if (auto copies = value_in(health_on(core, id).distant_copies, name);
            copies && (said.primary || made.distant_copies.empty())) {
            made.distant_copies = *std::move(copies);
        }
    }
    if (const auto here = core.resources().all().find(name); here != core.resources().all().end()) {
        add_local_parts(*here->second, made);
        made.engine = host.engine_health(name);
    }
    return made;
}

// What the relations make of the loss of each Primary, by the function that would then decide.
void add_relations(const node_situation& node, std::vector<cluster_status::resource>& resources) {
    const placement::cluster_input& input = node.plan.input();
    std::map<node_id, placement::plan> after_loss;
    for (cluster_status::resource& each : resources) {
        each.group = node.plan.of(each.name).group;
        const auto index = input.index_of(each.name);
        if (!index) {
            continue;
        }
        const arbiter::placement_rules& rules = input.resources[*index].rules;
        each.apart = rules.apart;
        each.needs = rules.with;
        each.needs.insert(each.needs.end(), rules.after.begin(), rules.after.end());
        const auto primary = input.online_primary(*index);
        if (!primary || !input.resources[*index].is_placed()) {
            continue;
        }
        if (!after_loss.contains(*primary)) {
            after_loss[*primary] = placement::plan_cluster(input.without(*primary));
        }
        const placement::decision& then = after_loss.at(*primary).at(each.name);
        if (then.will_run) {
            each.successor = node.cluster.name_of(then.chosen.node.value_or(*primary));
        } else {
            each.takeover_obstacle = obstacle_in(then);
        }
    }
}

cluster_status::voter voter_of(const node_core& core, const host_status& host, node_id node,
                               std::uint32_t votes) {
    using dispensable = cluster_status::voter::dispensable;
    const fencing_outlook fencing = core.health().fencing_of(node);
    return {core.node().cluster.name_of(node),
            votes,
            core.book().members().contains(node),
            fencing.is_complete ? fencing.has_means : host.fenceable.contains(node),
            health_on(core, node).standby,
            core.book().would_decide_without(node, false)  ? dispensable::yes
            : core.book().would_decide_without(node, true) ? dispensable::if_fenced
                                                           : dispensable::no,
            fencing.is_complete,
            node,
            health_on(core, node).lacks_io_uring};
}

std::string quorum_device_problem(const node_core& core) {
    const corosync::cluster_settings& cluster = core.node().cluster;
    const arbiter::quorum_device& device = core.book().device();
    std::string problem = corosync::why_device_is_ignored(cluster);
    if (problem.empty() && !cluster.quorum.device.empty() && !device.may_take_vote() &&
        !device.has_vote() && !core.book().is_sole_voter()) {
        for (const auto& [node, what] : core.health().faults()) {
            if (what.part == "quorum-device" && what.level != supervision::severity::recovered) {
                return fmt::format("On {}, {}. {}", cluster.name_of(node), what.text, what.remedy);
            }
        }
        problem = "The quorum device " + cluster.quorum.device_host +
                  " counts only if both nodes are connected to it, and run lockstepd 0.3.0 or "
                  "later: see corosync-qdevice-tool -s on each";
    }
    return problem;
}

void add_faults(const node_core& core, const host_status& host, cluster_status& into) {
    using supervision::severity;
    auto all = core.health().faults();
    for (const supervision::node_fault& path : host.path_warnings) {
        // A node that was off explains the interruption of its paths.
        if (path.what.level != severity::recovered ||
            std::ranges::none_of(all, [&](const supervision::node_fault& each) {
                return each.node == path.node &&
                       (each.what.part == "node" || each.what.part == path.what.part);
            })) {
            all.push_back(path);
        }
    }
    for (const auto& [node, what] : all) {
        (what.level == severity::failed ? into.faults : into.warnings)
            .push_back({core.node().cluster.name_of(node), what.part, what.resource, what.text,
                        what.remedy, what.level == severity::recovered, what.kind});
    }
}

// A node without a replica knows a resource that has no record only by the reports of the others.
std::set<std::string> resource_names(const node_core& core) {
    std::set<std::string> names;
    for (const auto& [name, record] : core.book().state().resources) {
        if (!record.removed) {
            names.insert(name);
        }
    }
    for (const auto& [name, resource] : core.resources().all()) {
        names.insert(name);
    }
    for (const node_id member : core.book().members()) {
        for (const auto& [name, outlook] : health_on(core, member).takeovers) {
            if (std::ranges::any_of(core.node().reports.of(name),
                                    [](const auto& each) { return each.second.running; })) {
                names.insert(name);
            }
        }
    }
    return names;
}

} // namespace

cluster_status status_of(const node_core& core, const host_status& host) {
    const node_situation& node = core.node();
    const arbiter::ledger& book = core.book();
    cluster_status made;
    made.self = node.cluster.name_of(node.self);
    made.majority = book.open();
    made.standby = core.resources().is_leaving();
    made.leaves = node.leaving == departure::leaves;
    made.view = book.view();
    made.members = book.members().size();
    made.quorum_device = quorum_device_problem(core);
    for (const auto& [id, votes] : book.state().cluster.nodes) {
        made.voters.push_back(voter_of(core, host, id, votes));
    }
    add_faults(core, host, made);
    for (const std::string& name : resource_names(core)) {
        made.resources.push_back(resource_of(core, host, name));
    }
    if (node.plan.has_joint_decisions()) {
        add_relations(node, made.resources);
    }
    return made;
}

} // namespace lockstep::daemon
