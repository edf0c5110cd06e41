#include "daemon/core/remote_orders.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::daemon {

namespace {

// "unit nginx.service" is also found as "nginx.service" and as "nginx".
result<std::size_t> step_called(const std::string& word, const service_steps& steps) {
    std::vector<std::size_t> found;
    std::vector<std::string> names;
    for (const services::service_step& each : steps) {
        if (each.name == word || each.name.ends_with(" " + word) ||
            each.name == "unit " + word + ".service") {
            found.push_back(names.size());
        }
        names.push_back("'" + each.name + "'");
    }
    if (found.size() != 1) {
        return fail(fmt::format("{} of its steps is called {}; they are {}",
                                found.empty() ? "none" : "more than one", word,
                                fmt::join(names, ", ")));
    }
    return found.front();
}

using replica_reports = placement::reports::of_nodes;

bool is_served(const replica_reports& reports) {
    using enum arbiter::report::service_state;
    return std::ranges::any_of(reports, [](const auto& each) {
        return each.second.primary && each.second.pause == 0 &&
               (each.second.services == running || each.second.services == none);
    });
}

// Nothing is being tried until the pause of a node has ended.
bool awaits_attempt(const replica_reports& reports) {
    return std::ranges::any_of(reports, [](const auto& each) { return each.second.pause != 0; }) &&
           std::ranges::none_of(reports, [](const auto& each) { return each.second.able; });
}

} // namespace

void remote_orders::send(const supervision::message& order, std::uint64_t id,
                         waiting_client client) {
    const arbiter::ledger& book = node_.arbiter.book();
    if (!book.members().contains(client.node)) {
        node_.out.refuse(
            client.who,
            fmt::format("the daemon of {} is offline: start corosync and lockstepd there",
                        node_.cluster.name_of(client.node)));
    } else if (node_.send(order)) {
        waiting_[id] = client;
    } else {
        const std::string refusal = node_.refusal_for_old_members();
        node_.out.refuse(client.who,
                         refusal.empty() ? "a node is joining or leaving: try again" : refusal);
    }
}

void remote_orders::restart(client_number who, const std::string& resource,
                            const std::string& step) {
    const auto* const record = pending_.record_for(who, resource);
    const replica_reports& reports = node_.reports.of(resource);
    if (record != nullptr && awaits_attempt(reports) && !is_served(reports)) {
        retry_everywhere(who, resource);
    } else if (record != nullptr && !record->primary) {
        node_.out.refuse(
            who, fmt::format("resource {0} runs nowhere: lockstep explain {0} says why", resource));
    } else if (record != nullptr) {
        const std::uint64_t id = node_.new_identity();
        send(supervision::restart_order{id, *record->primary, resource, step}, id,
             {who, *record->primary});
    }
}

void remote_orders::retry_everywhere(client_number who, const std::string& resource) {
    if (!node_.send(supervision::restart_order{node_.new_identity(), 0, resource, {}})) {
        node_.out.refuse(who, "a node is joining or leaving: try again");
        return;
    }
    const placement::reports& all = node_.reports;
    const auto failure = [this, &all, resource, before = all.of(resource)] {
        std::string text;
        for (const auto& [node, said] : all.of(resource)) {
            if (said.pause == 0) {
                continue;
            }
            if (before.contains(node) && before.at(node).pause == said.pause) {
                return std::string(); // that attempt has not ended
            }
            text += fmt::format("\n  on {}, {}", node_.cluster.name_of(node), said.trouble.text());
        }
        return awaits_attempt(all.of(resource))
                   ? fmt::format("the restart of {} failed:{}", resource, text)
                   : "";
    };
    pending_.wait_for(
        who, [&all, resource] { return is_served(all.of(resource)); }, failure);
}

void remote_orders::reboot(client_number who, node_id node) {
    const std::uint64_t id = node_.new_identity();
    send(supervision::reboot_order{id, node}, id, {who, node, true});
}

// The stop of a mount also removes the mounts below it, so the resources that may have those must
// stop first. Only a restart of all steps does that.
result<> remote_orders::begin_restart(const supervision::restart_order& what) {
    local_resource* const resource = resources_.find(what.resource);
    if (resource == nullptr || resource->control().in_effect().empty()) {
        return fail("it has no services in lockstep.conf");
    }
    if (resource->is_in_maintenance()) {
        return fail("it is in maintenance, until lockstep release " + what.resource);
    }
    if (resource->control().is_restarting() && what.step.empty()) {
        return {}; // the result of that restart is the answer
    }
    if (resource->wants_services() && resource->services().state == services::chain_state::failed) {
        resource->end_pause();
        resource->restart(std::nullopt);
        return {};
    }
    if (!resource->runs() || resource->control().is_restarting()) {
        return fail("its services are being started or stopped: see lockstep status");
    }
    if (what.step.empty()) {
        resource->restart(std::nullopt);
        return {};
    }
    const service_steps& steps = resource->control().in_effect();
    return step_called(what.step, steps).map([&](std::size_t first) {
        const bool unmounts = std::any_of(
            steps.begin() + static_cast<std::ptrdiff_t>(first), steps.end(), [](const auto& each) {
                return std::holds_alternative<services::mount_step>(each.what);
            });
        resource->restart(unmounts && node_.relations.has_dependents(what.resource)
                              ? std::nullopt
                              : std::optional(first));
    });
}

void remote_orders::received(const supervision::restart_order& what) {
    if (what.node == 0) {
        resources_.end_pauses_of_group(what.resource);
    }
    if (what.node != node_.cluster.self) {
        return;
    }
    // New limits, or a new daemon, take over services that run all the while.
    const local_resource* const resource = resources_.find(what.resource);
    if (resource != nullptr && resource->wants_services() && !resource->is_in_maintenance() &&
        resource->services().state == services::chain_state::looking) {
        early_.push_back(what);
    } else if (const auto begun = begin_restart(what)) {
        restarting_[what.id] = what.resource;
    } else {
        node_.send(
            supervision::order_result{what.id, fmt::format("resource {} is not restarted: {}",
                                                           what.resource, begun.error().text())});
    }
}

void remote_orders::received(const supervision::reboot_order& what) {
    if (what.node != node_.cluster.self) {
        return;
    }
    const auto answer = [this, id = what.id](const std::string& problem) {
        node_.send(supervision::order_result{
            id, problem.empty() ? "" : fmt::format("{} does not reboot: {}", node_.name, problem)});
    };
    if (!resources_.is_leaving() || !resources_.is_free()) {
        answer("it is not on standby, or still runs a resource");
        return;
    }
    node_.out.note("rebooting this node at the administrator's request");
    node_.out.run(effects::run_task::kind::reboot, {}, [answer](const result<std::string>& end) {
        answer(end ? "" : end.error().text());
    });
}

void remote_orders::received(const supervision::order_result& what) {
    if (const auto found = waiting_.extract(what.id)) {
        node_.out.reply(found.mapped().who, {what.problem.empty() ? 0 : 1, what.problem});
    }
}

void remote_orders::members_changed(const node_set& members) {
    for (const auto& [id, client] : std::map(waiting_)) {
        if (!members.contains(client.node)) {
            received({id, client.expects_loss
                              ? ""
                              : fmt::format("the daemon of {} went offline before it answered",
                                            node_.cluster.name_of(client.node))});
        }
    }
}

void remote_orders::look() {
    for (const supervision::restart_order& each : std::exchange(early_, {})) {
        received(each);
    }
    std::erase_if(restarting_, [this](const auto& each) {
        const local_resource* const resource = resources_.find(each.second);
        if (resource != nullptr && resource->control().is_restarting()) {
            return false;
        }
        const std::string problem =
            resource != nullptr ? resource->control().restart_problem() : "it was removed";
        return node_.send(supervision::order_result{
            each.first, problem.empty()
                            ? ""
                            : fmt::format("the restart of {} failed: {}", each.second, problem)});
    });
}

} // namespace lockstep::daemon
