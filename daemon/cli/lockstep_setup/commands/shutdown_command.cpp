#include "daemon/cli/lockstep_setup/commands/shutdown_command.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/lockstep_setup/actions/copy_passes.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/resource_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/service_wait.hpp"
#include "daemon/cli/lockstep_setup/commands/cluster_survey.hpp"
#include "daemon/cli/lockstep_setup/transaction/journal_store.hpp"

namespace lockstep::daemon {

namespace {

// Each resource comes before those that it needs. lockstep.conf has no cycle.
void add_in_stop_order(const cluster_survey& survey, const std::string& name,
                       std::vector<std::string>& into) {
    if (std::ranges::count(into, name) != 0) {
        return;
    }
    for (const auto& [other, policy] : survey.settings.named()) {
        if (std::ranges::count(policy.with, name) + std::ranges::count(policy.after, name) != 0) {
            add_in_stop_order(survey, other, into);
        }
    }
    into.push_back(name);
}

result<change_plan> plan_shutdown(const cluster_survey& survey) {
    std::vector<std::string> stopped;
    for (const auto& each : survey.configured.drbd.resources) {
        if (survey.is_pacemakers(*each)) {
            return fail("Pacemaker manages resource " + each->name, {},
                        "run " + status::installed_pacemaker_commands().stop_cluster() +
                            ", and then systemctl poweroff on each node");
        }
        add_in_stop_order(survey, each->name, stopped);
    }
    std::erase_if(stopped, [&survey](const std::string& each) {
        const auto* const known = survey.cluster.find(each);
        return known == nullptr || !known->recorded ||
               survey.settings.of(each).by != promotion::self;
    });
    std::vector<std::string> released = stopped;
    std::erase_if(released,
                  [&survey](const auto& each) { return survey.cluster.find(each)->held; });
    const std::set<std::string> online = online_voters(survey.cluster);
    const node_list nodes(online.begin(), online.end());
    const auto said = cluster_link().ask(read_node{}, nodes);
    for (const auto& [node, its] : said.value_or(std::map<std::string, read_node::answer>{})) {
        if (!its.has_systemd) {
            return fail("it has no systemd to power it off", node);
        }
    }
    using change::if_offline;
    change_plan made;
    made.add({on_nodes(nodes, "Announce the shutdown", mark_shutdown{}, if_offline::skipped),
              on_nodes(nodes, "Call the shutdown off", mark_shutdown{false}, if_offline::skipped)});
    made.add({{}, await_services::of(survey.cluster, survey.settings).inverse()});
    made.add(
        {in_driver(fmt::format("Stop the services in this order: {}", fmt::join(stopped, ", ")),
                   stop_resources{stopped}),
         in_driver("Start the services again", release_resources{released})});
    made.add(change::step{on_nodes(nodes, fmt::format("Power {} off", fmt::join(nodes, ", ")),
                                   power_off{}, if_offline::skipped)});
    made.add(change::step{
        in_driver("After the next boot, start the services again", await_restart{released})});
    if (released.size() != stopped.size()) {
        made.notes.emplace_back(
            "A resource that is on hold now stays so, and needs lockstep release after the boot.");
    }
    return said.map([&made](const auto&) { return made; });
}

} // namespace

// The command ends where the change waits for the boot.
result<> shut_cluster_down(const change_options& how, nlohmann::json& report) {
    const auto places = ask_for_places();
    result<> done =
        run_change("shutdown", how, report, [](const cluster_survey& survey, change_session&) {
            return plan_shutdown(survey);
        });
    if (const change::journal it =
            places ? load_journal(places->state_directory) : change::journal{};
        !done && !it.is_stuck && it.now == change::phase::forward &&
        it.current().name == await_restart::name) {
        fmt::print("The nodes power off now. Switch them on to start the services again.\n");
        report["outcome"] = "finished";
        return {};
    }
    return done;
}

result<> mark_shutdown::run(const apply_here_options&) const {
    return is_marked ? write_node_file({shutdown_mark}) : remove_entry(shutdown_mark);
}

result<> power_off::run(const apply_here_options&) const {
    return !has_entry_at(shutdown_mark)
               ? result<>{}
               : run_quietly({"systemd-run", "--quiet", fmt::format("--on-active={}", after_s),
                              "--timer-property=AccuracySec=100ms", "sh", "-c",
                              fmt::format("test ! -e {} || systemctl poweroff", shutdown_mark)});
}

result<> await_restart::run(driver& with) const {
    const auto cluster = with.cluster();
    return cluster.and_then([&](const auto&) { return with.link().ask(read_node{}, {}); })
        .and_then([&](const auto& all) -> result<> {
            node_list marked;
            for (const auto& [node, its] : all) {
                if (its.is_marked_for_shutdown) {
                    marked.push_back(node);
                }
            }
            if (!marked.empty() && 2 * (all.size() - marked.size()) <= cluster->voters.size()) {
                (void)with.link().order(power_off{}, marked); // it may have missed the order
                return fail(marked.front() + " has not been off yet", {}, {}, change::code_not_yet);
            }
            return with.link().order(mark_shutdown{false}, {}).and_then([&] {
                return release_resources{resources}.run(with);
            });
        });
}

} // namespace lockstep::daemon
