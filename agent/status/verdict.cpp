#include "agent/status/verdict.hpp"
#include "kernel/base/local_time.hpp"

#include <algorithm>
#include <set>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::status {

namespace {

using replica = cluster_status::replica;
using voter = cluster_status::voter;

verdict not_safe(const std::string& why) {
    return {urgency::soon, takeover::not_promised, "Not safe: " + why};
}

verdict unknown(const std::string& why) {
    return {urgency::soon, takeover::not_promised, "Unknown whether it is safe: " + why + "."};
}

std::string joined(const std::string& first, const std::string& second) {
    return first.empty() || second.empty() ? first + second : first + " " + second;
}

bool has_current_data(const replica& each) {
    return each.current && each.connected;
}

bool is_heir(const replica& each) {
    return !each.primary && has_current_data(each) && each.able;
}

bool has_failed_service(const replica& each) {
    return each.is_in_doubt || each.trouble_kind == "start-failed" ||
           each.trouble_kind == "monitor-failed";
}

// Judges one resource that has a record.
class judge {
public:
    judge(const cluster_status& cluster, const cluster_status::resource& resource, reader whose)
        : cluster_(cluster), resource_(resource), reader_(whose) {
        const auto found = std::ranges::find_if(resource.replicas, &replica::primary);
        primary_ = found != resource.replicas.end() ? &*found : nullptr;
    }

    // Its `how` is none only if the service runs, or if nothing is meant to start it.
    verdict service() const;
    bool is_served() const { return primary_ != nullptr && service().how == urgency::none; }
    std::optional<verdict> against_record() const;
    verdict survival() const;

private:
    verdict own_survival() const;
    std::optional<verdict> against_needs() const;
    std::optional<verdict> against_quorum() const;
    std::string called(const std::string& node) const {
        return node == cluster_.self && reader_ == reader::on_this_node ? "this node" : node;
    }
    bool is_pacemakers() const { return resource_.promotion == "pacemaker"; }
    std::string if_primary_died() const { return "if " + called(primary_->node) + " died now"; }
    std::string service_trouble() const;
    std::vector<std::string> service_troubles() const;
    std::string offline_remedy() const;
    verdict without_primary() const;
    std::string heirs() const;
    std::string rehearsals() const;
    const voter* offline_with_current_data() const;
    std::optional<verdict> against_data() const;
    std::optional<verdict> against_votes(const voter& lost) const;
    std::optional<verdict> against_votes() const;
    std::optional<verdict> against_nodes() const;
    bool endangers(const cluster_status::fault& fault) const;
    std::optional<verdict> against_manager() const;

    const cluster_status& cluster_;
    const cluster_status::resource& resource_;
    const reader reader_;
    const replica* primary_ = nullptr;
};

// Only the Primary's trouble explains its services. Without one, each node has its own reason.
std::string judge::service_trouble() const {
    std::vector<std::string> all;
    for (const replica& each : resource_.replicas) {
        if (!each.trouble.empty() && (primary_ == nullptr || &each == primary_)) {
            all.push_back(fmt::format("on {}, {}", called(each.node), each.trouble));
        }
    }
    return fmt::format("{}", fmt::join(all, "; "));
}

std::vector<std::string> judge::service_troubles() const {
    std::vector<std::string> all;
    for (const replica& each : resource_.replicas) {
        if (!each.trouble.empty() && (primary_ == nullptr || &each == primary_)) {
            all.push_back(each.trouble);
        }
    }
    return all;
}

// Empty if all nodes are online. A daemon cannot tell whether a silent node is off.
std::string judge::offline_remedy() const {
    const auto away = std::ranges::find(cluster_.voters, false, &voter::here);
    return away == cluster_.voters.end()
               ? ""
               : fmt::format("Start lockstepd on {}, or switch that node on", away->name);
}

verdict judge::without_primary() const {
    const std::string explain = fmt::format("lockstep explain {} says why.", resource_.name);
    if (!cluster_.majority) {
        return {urgency::soon,
                {},
                fmt::format("No node that {} reaches is Primary.",
                            reader_ == reader::anywhere ? cluster_.self : "this one")};
    }
    if (resource_.promotion == "manual" || !resource_.protects) {
        return {urgency::none, {}, "No online node is Primary: " + explain};
    }
    const auto& forecast = resource_.pacemaker;
    const bool is_wanted = forecast ? !forecast->is_disabled : !resource_.held;
    const std::string cause =
        forecast && !forecast->down.empty() ? forecast->down : service_trouble();
    return {is_wanted ? urgency::at_once : urgency::soon,
            {},
            fmt::format("The service is down: no online node is Primary{}{}. {}",
                        cause.empty() ? "" : "; ", cause, explain),
            {},
            forecast && !forecast->down.empty() ? std::vector<std::string>{} : service_troubles()};
}

verdict judge::service() const {
    if (primary_ == nullptr) {
        return without_primary();
    }
    const std::string where = called(primary_->node);
    const auto& forecast = resource_.pacemaker;
    if (forecast && !forecast->down.empty()) {
        return {forecast->is_disabled ? urgency::soon : urgency::at_once,
                {},
                fmt::format("The service is down: {}. See {}.", forecast->down,
                            pacemaker_commands{forecast->tool}.status())};
    }
    if (forecast ? !forecast->has_service : primary_->services == "none" || resource_.maintenance) {
        return {urgency::none, {}, fmt::format("The Primary is {}.", where)};
    }
    if (forecast || primary_->services == "running") {
        return {urgency::none, {}, fmt::format("The service runs on {}.", where)};
    }
    const std::string trouble = service_trouble();
    if (primary_->services == "starting" && trouble.empty()) {
        return {urgency::soon, {}, fmt::format("The service is starting on {}.", where)};
    }
    return {urgency::at_once,
            {},
            fmt::format("The service is down: {}.",
                        !trouble.empty()
                            ? trouble
                            : fmt::format("its state on {} is {}", where, primary_->services)),
            {},
            service_troubles()};
}

std::optional<verdict> judge::against_record() const {
    if (!cluster_.majority) {
        return not_safe(fmt::format("without a majority nothing is promoted here. lockstep explain "
                                    "{} lists the missing nodes.",
                                    resource_.name));
    }
    if (!resource_.recorded) {
        return not_safe("a change of the record waits for a majority to store it. If that lasts, "
                        "check the system disks of the nodes.");
    }
    return std::nullopt;
}

// An heir must keep its quorum without the Primary, and the Primary without any other host.
std::optional<verdict> judge::against_quorum() const {
    const auto objection = [this](const std::string& lost, const replica& survivor) {
        return not_safe(joined(fmt::format("if {} died now, the engine on {} would have no quorum.",
                                           called(lost), called(survivor.node)),
                               missing_votes_text(survivor.quorum, resource_.name)));
    };
    for (const replica& each : resource_.replicas) {
        if (is_heir(each) && each.quorum.needed.contains(primary_->node)) {
            return objection(primary_->node, each);
        }
    }
    if (!primary_->quorum.needed.empty()) {
        return objection(*primary_->quorum.needed.begin(), *primary_);
    }
    return std::nullopt;
}

// The Primary's engine still replicates to it, so drbdadm status would show nothing wrong.
const voter* judge::offline_with_current_data() const {
    const auto found = std::ranges::find_if(cluster_.voters, [this](const voter& each) {
        return !each.here && primary_->connected && resource_.last_record &&
               std::ranges::count(resource_.last_record->in_sync, each.name) != 0;
    });
    return found != cluster_.voters.end() ? &*found : nullptr;
}

std::optional<verdict> judge::against_data() const {
    const std::vector<replica>& all = resource_.replicas;
    const auto other = std::ranges::find_if(
        all, [](const replica& each) { return !each.primary && has_current_data(each); });
    if (!primary_->current && other == all.end()) {
        return not_safe(
            fmt::format("{} is Primary without current data. lockstep explain {} says what to do.",
                        called(primary_->node), resource_.name));
    }
    if (!resource_.protects) {
        return not_safe(resource_.has_all_hosts
                            ? "a failover needs quorum majority and protocol C in drbd.conf."
                            : "a failover could lose writes. That needs one Primary, protocol C "
                              "and fencing resource-and-stonith in drbd.conf.");
    }
    if (other == all.end() ||
        (!primary_->current && std::ranges::count_if(all, has_current_data) < 2)) {
        const voter* const offline = offline_with_current_data();
        return not_safe(fmt::format(
            "if {} died now, no online node would have current data. {}.",
            called(primary_->current ? primary_->node : other->node),
            offline != nullptr
                ? fmt::format("{} is in sync, but its lockstepd is offline", offline->name)
            : all.size() == 1 && !offline_remedy().empty()
                ? offline_remedy()
                : "See drbdadm status " + resource_.name));
    }
    if (auto found = against_quorum()) {
        return found;
    }
    if (!resource_.has_all_hosts.value_or(all.size() <= 2 ||
                                          std::ranges::all_of(all, &replica::connected))) {
        const bool is_host =
            std::ranges::all_of(all, &replica::current) && !offline_remedy().empty();
        return not_safe(
            fmt::format("a host or a disk is missing, and one more may cost the quorum. {}.",
                        is_host ? offline_remedy() : "See drbdadm status " + resource_.name));
    }
    return std::nullopt;
}

std::optional<verdict> judge::against_votes(const voter& lost) const {
    const bool needs_fencing = lost.is_dispensable == voter::dispensable::if_fenced;
    if (const auto& forecast = resource_.pacemaker;
        needs_fencing && forecast && forecast->unfenceable.contains(lost.name)) {
        return not_safe(fmt::format(
            "if {} died now, no majority would be left, because {}. See {}.", called(lost.name),
            forecast->unfenceable.at(lost.name), pacemaker_commands{forecast->tool}.status()));
    }
    if (lost.is_dispensable == voter::dispensable::yes || (needs_fencing && lost.can_be_fenced)) {
        return std::nullopt;
    }
    if (lost.is_dispensable == voter::dispensable::unknown) {
        return unknown("this lockstepd is older than its tools, so restart it");
    }
    return not_safe(
        fmt::format("if {} died now, no majority would be left. {}.", called(lost.name),
                    !offline_remedy().empty() ? offline_remedy()
                    : !cluster_.quorum_device.empty()
                        ? cluster_.quorum_device
                        : "It needs a fencing device that works, or one more node that votes"));
}

// The loss of the Primary is named first.
std::optional<verdict> judge::against_votes() const {
    std::optional<verdict> first;
    for (const voter& each : cluster_.voters) {
        if (auto found = each.here ? against_votes(each) : std::nullopt;
            found && (!first || each.name == primary_->node)) {
            first = std::move(found);
        }
    }
    return first;
}

// The count of votes covers absent nodes, and the fencing devices that it depends on.
bool judge::endangers(const cluster_status::fault& fault) const {
    const bool is_absent = std::ranges::any_of(
        cluster_.voters, [&](const voter& each) { return each.name == fault.node && !each.here; });
    if (fault.part == "fencing-device") {
        return std::ranges::any_of(cluster_.voters, [](const voter& each) {
            return each.is_dispensable == voter::dispensable::if_fenced &&
                   !each.is_fencing_confirmed;
        });
    }
    return fault.resource.empty() ? !is_absent : fault.resource == resource_.name;
}

std::optional<verdict> judge::against_nodes() const {
    if (heirs().empty()) {
        const auto other = std::ranges::find_if(resource_.replicas, [](const replica& each) {
            return !each.primary && has_current_data(each);
        });
        verdict made = not_safe(
            fmt::format("{}, {} would have the data, but could not run the services. Correct the "
                        "problem shown for that node, or end its standby: lockstep online.",
                        if_primary_died(), called(other->node)));
        made.is_after_failure = has_failed_service(*other);
        return made;
    }
    for (const replica& each : resource_.replicas) {
        if (each.able && !each.trouble.empty()) {
            verdict made = not_safe(joined(
                fmt::format("on {}, {}.", called(each.node), each.trouble),
                each.is_in_doubt && !each.primary
                    ? fmt::format("Correct the cause, then show that the service runs there: "
                                  "lockstep evict {} --to {}.",
                                  resource_.name, each.node)
                    : ""));
            made.quoted = {each.trouble};
            made.is_after_failure = has_failed_service(each);
            return made;
        }
    }
    for (const cluster_status::fault& each : cluster_.faults) {
        if (endangers(each)) {
            verdict made = not_safe(fmt::format("on {}, {}.{}", called(each.node), each.text,
                                                each.kind.empty() ? "" : " " + each.remedy + "."));
            made.quoted = {each.text};
            return made;
        }
    }
    return std::nullopt;
}

std::optional<verdict> judge::against_manager() const {
    if (const auto& forecast = resource_.pacemaker; is_pacemakers()) {
        if (forecast && !forecast->obstacle.empty()) {
            return not_safe(fmt::format("{}. See {}.", forecast->obstacle,
                                        pacemaker_commands{forecast->tool}.status()));
        }
        if (!forecast || !forecast->unknown.empty() || forecast->runs_on != primary_->node) {
            return unknown(forecast && !forecast->unknown.empty()
                               ? forecast->unknown
                               : "Pacemaker has not seen this Primary yet");
        }
    } else if (resource_.maintenance) {
        return verdict{urgency::soon,
                       {},
                       fmt::format("In maintenance: nothing is monitored, restarted or moved until "
                                   "lockstep release {}.",
                                   resource_.name)};
    } else if (resource_.held) {
        return verdict{
            urgency::soon,
            {},
            fmt::format("On hold: {}, {} would have the data, and wait for lockstep release {}.",
                        if_primary_died(), heirs(), resource_.name)};
    } else if (!resource_.takeover_obstacle.empty()) {
        return not_safe(fmt::format("{}, the service would stay down, because {}.",
                                    if_primary_died(), resource_.takeover_obstacle));
    }
    for (const replica& each : resource_.replicas) {
        if (is_heir(each) && !each.is_checked) {
            return unknown(fmt::format("{} has not checked yet whether it could take over",
                                       called(each.node)));
        }
    }
    if (!primary_->unexamined.empty()) {
        return unknown(fmt::format("on {}, {}", called(primary_->node), primary_->unexamined));
    }
    return std::nullopt;
}

std::string judge::heirs() const {
    std::vector<std::string> names;
    for (const replica& each : resource_.replicas) {
        if (is_heir(each)) {
            names.push_back(called(each.node));
        }
    }
    return fmt::format("{}", fmt::join(names, " or "));
}

std::string judge::rehearsals() const {
    std::string all;
    for (const replica& each : resource_.replicas) {
        if (!is_heir(each) || !each.rehearsal) {
            continue;
        }
        const passed_rehearsal& it = *each.rehearsal;
        all += fmt::format(" A rehearsal on {} passed on {:%F at %R}", called(each.node),
                           local_time(it.time_s));
        all += it.is_partial ? ", without the steps that need the node itself."
                             : fmt::format("; a failover would take about {} s.",
                                           (it.failover_ms + 999) / 1000);
    }
    return all;
}

// It visits each resource once, so that a cycle in the answer of a daemon does no harm.
std::optional<verdict> judge::against_needs() const {
    std::vector<std::string> due = resource_.needs;
    std::set<std::string> seen{resource_.name};
    std::optional<verdict> by_hand;
    for (std::size_t at = 0; at < due.size(); ++at) {
        const std::string name = due[at];
        const cluster_status::resource* const needed = cluster_.find(name);
        if (needed == nullptr || !seen.insert(name).second) {
            continue;
        }
        const judge other(cluster_, *needed, reader_);
        if (!other.is_served()) {
            return not_safe(fmt::format("it needs resource {}, which does not run.", name));
        }
        if (verdict its = other.against_record().value_or(other.own_survival()); !its.is_safe()) {
            its.problem = fmt::format("It needs resource {}, and is no safer than that one.", name);
            its.sentence = joined(its.problem, its.sentence);
            its.quoted.clear();
            if (its.how != urgency::none) {
                return its;
            }
            by_hand = std::move(its);
        }
        due.insert(due.end(), needed->needs.begin(), needed->needs.end());
    }
    return by_hand;
}

verdict judge::survival() const {
    const verdict own = own_survival();
    return own.how == urgency::none ? against_needs().value_or(own) : own;
}

verdict judge::own_survival() const {
    using objection = std::optional<verdict> (judge::*)() const;
    for (const objection each :
         std::initializer_list<objection>{&judge::against_data, &judge::against_votes,
                                          &judge::against_nodes, &judge::against_manager}) {
        if (auto found = (this->*each)()) {
            return *std::move(found);
        }
    }
    if (resource_.promotion != "self" && !is_pacemakers()) {
        return {urgency::none, takeover::by_hand,
                fmt::format("In sync: {}, {} would wait for lockstep promote {}.",
                            if_primary_died(), heirs(), resource_.name)};
    }
    return {
        urgency::none, takeover::automatic,
        fmt::format("Safe: {}, {}. It would also survive the loss of any other node.{}",
                    if_primary_died(),
                    is_pacemakers()
                        ? "Pacemaker would move it to " + called(resource_.pacemaker->successor)
                        : (resource_.successor.empty() ? heirs() : called(resource_.successor)) +
                              " would take over by itself",
                    rehearsals())};
}

// The engine's sentence is the more precise one if somebody must act, or if only it knows of a
// fault.
verdict with_engine(verdict cluster, const health& local) {
    if (local.how == urgency::at_once || local.how > cluster.how) {
        return {local.how, takeover::not_promised, "Not safe. " + local.sentence};
    }
    return cluster;
}

verdict of_cluster(const cluster_status& cluster, const cluster_status::resource& resource,
                   const health& local, reader whose) {
    const judge asked(cluster, resource, whose);
    const verdict service = asked.service();
    const auto against_record = asked.against_record();
    verdict made = with_engine(against_record      ? *against_record
                               : asked.is_served() ? asked.survival()
                                                   : verdict{service.how, {}, {}},
                               local);
    made.problem = joined(service.how == urgency::none ? "" : service.sentence,
                          made.how == urgency::none ? ""
                          : made.problem.empty()    ? made.sentence
                                                    : made.problem);
    made.quoted.insert(made.quoted.end(), service.quoted.begin(), service.quoted.end());
    made.how = std::max(made.how, service.how);
    made.sentence = joined(service.sentence, made.sentence);
    for (const cluster_status::fault& each : cluster.warnings) {
        if (each.resource == resource.name && !each.kind.empty() && !each.has_ended) {
            made.how = std::max(made.how, urgency::soon);
            made.sentence += fmt::format(" Warning: {}. {}.", each.text, each.remedy);
        }
    }
    for (const distant_copy& each : resource.distant_copies) {
        made.how = std::max(made.how, each.is_well() ? urgency::none : urgency::soon);
        made.sentence = joined(made.sentence, each.sentence());
    }
    return made;
}

verdict judged(const daemon_answer& daemon, const cluster_status::resource* resource,
               const std::optional<health>& fresh, reader whose) {
    health local = fresh                 ? *fresh
                   : resource != nullptr ? resource->engine.value_or(health{})
                                         : health{};
    if (whose == reader::anywhere && daemon.status && !local.sentence.empty()) {
        local.sentence =
            fmt::format("The engine on {} reports: {}", daemon.status->self, local.sentence);
    }
    verdict made{local.how, takeover::not_promised, local.sentence};
    if (resource != nullptr && resource->was_recorded) {
        made = of_cluster(*daemon.status, *resource, local, whose);
    } else if (resource != nullptr) {
        made.sentence =
            joined(made.sentence, fmt::format("lockstepd does not manage this resource until you "
                                              "run: lockstep create {} --in-sync NODE.",
                                              resource->name));
        made.problem = made.sentence;
    } else if (daemon.is_silent) {
        made.how = std::max(made.how, urgency::soon);
        made.sentence =
            joined(made.sentence, unknown("lockstepd does not answer on this node").sentence);
    }
    if (!local.warning.empty()) {
        made.how = std::max(made.how, urgency::soon);
        made.sentence = joined(made.sentence, local.warning);
    }
    return made;
}

} // namespace

std::string_view verdict::label() const {
    return how == urgency::at_once ? "needs somebody"
           : how == urgency::soon  ? "not protected"
           : is_safe()             ? "safe"
                                   : "in sync";
}

verdict verdict_of(const daemon_answer& daemon, const std::string& resource,
                   const std::optional<health>& local, reader whose) {
    return judged(daemon, daemon.status ? daemon.status->find(resource) : nullptr, local, whose);
}

// The daemon's own view of the steps counts, because the reports are gone while corosync is.
std::string why_not_served_here(const daemon_answer& daemon, const control::snapshot& engine) {
    if (engine.role != state::role::primary) {
        return "this node is not Primary";
    }
    if (const health local = health_of(engine);
        engine.suspended() || local.how == urgency::at_once) {
        return local.sentence;
    }
    const auto* const resource = daemon.status ? daemon.status->find(engine.resource) : nullptr;
    if (resource == nullptr || resource->maintenance) {
        return {};
    }
    if (const auto& forecast = resource->pacemaker; forecast && forecast->unknown.empty()) {
        return forecast->runs_on == daemon.status->self ? ""
                                                        : "Pacemaker does not run the service here";
    }
    for (const cluster_status::step& each : resource->steps) {
        if (each.state != "running") {
            return fmt::format("{} is {}", each.name, each.state);
        }
    }
    return {};
}

std::map<std::string, verdict> verdicts_of(const daemon_answer& daemon,
                                           const std::vector<control::snapshot>& engines,
                                           const std::vector<std::string>& silent, reader whose) {
    std::map<std::string, verdict> all;
    for (const control::snapshot& each : engines) {
        all[each.resource] = verdict_of(daemon, each.resource, health_of(each), whose);
    }
    for (const std::string& each : silent) {
        all[each] = verdict_of(daemon, each, health_of_silent_engine(), whose);
    }
    if (daemon.status) {
        for (const cluster_status::resource& each : daemon.status->resources) {
            if (each.was_recorded && !all.contains(each.name)) {
                all[each.name] = judged(daemon, &each, std::nullopt, whose);
            }
        }
    }
    return all;
}

} // namespace lockstep::status
