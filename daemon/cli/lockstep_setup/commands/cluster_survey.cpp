#include "daemon/cli/lockstep_setup/commands/cluster_survey.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/apply_command.hpp"
#include "daemon/cli/lockstep_setup/this_setup.hpp"
#include "daemon/cli/setup/interview.hpp"
#include "daemon/cli/setup/present_status.hpp"
#include "daemon/cli/versions/collection.hpp"

namespace lockstep::daemon {

result<cluster_survey> cluster_survey::take(const daemon_places& places) {
    const auto cluster = setup::present_status();
    const auto files = cluster.and_then([&](const auto&) { return places.local_files(); });
    const auto settings =
        files.and_then([&](const auto& all) { return apply::policies_in(all, places.settings); });
    if (!settings) {
        return tl::unexpected(settings.error());
    }
    doctor::findings ignored; // the nodes report what concerns the change
    return cluster_survey{places, *cluster,
                          read_setup(places.node,
                                     {.drbd = places.drbd_conf,
                                      .lockstep = places.settings,
                                      .state_directory = places.state_directory},
                                     ignored),
                          *settings, *files};
}

result<const config::resource*> cluster_survey::resource(const std::string& name) const {
    if (const config::resource* const found = configured.drbd.find_resource(name)) {
        return found;
    }
    return fail("drbd.conf has no such resource, or it has errors", printable_line(name),
                "lockstep status lists the resources");
}

bool cluster_survey::is_pacemakers(const config::resource& it) const {
    return settings.of(it.name).by == promotion::pacemaker ||
           (configured.pacemaker && configured.pacemaker->clone_of(it.name) != nullptr);
}

bool cluster_survey::has_pacemaker() const {
    return std::ranges::any_of(configured.drbd.resources,
                               [this](const auto& each) { return is_pacemakers(*each); });
}

bool cluster_survey::is_online(const std::string& node) const {
    return online_voters(cluster).contains(node);
}

result<> cluster_survey::check_online(const node_list& nodes) const {
    for (const std::string& each : nodes) {
        if (!is_online(each)) {
            return fail(
                "this is not an online node of the cluster", printable_line(each),
                fmt::format("start it; lockstep invite {} adds a node, or replaces a dead one",
                            printable_line(each)));
        }
    }
    return {};
}

result<> cluster_survey::check_in_sync(const std::string& name, const node_list& nodes) const {
    const auto* const known = cluster.find(name);
    for (const std::string& node : nodes) {
        if (known == nullptr || std::ranges::none_of(known->replicas, [&node](const auto& each) {
                return each.node == node && each.is_up_to_date && each.connected;
            })) {
            return fail(fmt::format("the replica on {} is not connected and UpToDate", node), name,
                        "lockstep status says why; wait for a resync that runs");
        }
    }
    return {};
}

result<std::string> cluster_survey::file_of(const config::resource& it) const {
    for (const auto& [path, file] : files) {
        if (it.start.file != nullptr &&
            apply::resolved(path) == apply::resolved(it.start.file->path)) {
            return path;
        }
    }
    return fail("its file cannot be read", it.name);
}

result<std::vector<change::step>> cluster_survey::steps_for_first_version(const change_options& how,
                                                                          driver& with) const {
    if (places.id == 0) {
        nlohmann::json ignored;
        return plan_version({.change = how, .is_forced = true}, files, with, ignored);
    }
    return places.files_of(places.number).and_then([this](const apply::file_set& applied) {
        const std::vector<std::string> edited = apply::differing_paths(applied, files);
        return edited.empty()
                   ? result<std::vector<change::step>>()
                   : fail(
                         "this file has an edit that is not applied", edited.front(),
                         fmt::format("first run lockstep apply to keep it, or lockstep apply {} to "
                                     "undo it",
                                     places.number));
    });
}

node_list hosts_of(const config::resource& it) {
    node_list all;
    for (const auto& each : it.hosts) {
        all.push_back(each->names.front());
    }
    return all;
}

disks_by_node disks_of(const config::resource& it) {
    disks_by_node all;
    for (const auto& host : it.hosts) {
        for (const config::volume& each : host->volumes) {
            if (!each.diskless()) {
                all[host->names.front()].push_back(replica_disk::of(each));
            }
        }
    }
    return all;
}

node_list nodes_in(const disks_by_node& disks) {
    node_list all;
    for (const auto& [node, its] : disks) {
        all.push_back(node);
    }
    return all;
}

void change_plan::add(change::step it) {
    if (!it.forward.name.empty() || !it.inverse.name.empty()) {
        steps.push_back(std::move(it));
    }
}

void change_plan::add(const std::vector<change::step>& more) {
    for (const change::step& each : more) {
        add(each);
    }
}

std::string change_plan::text() const {
    std::string made;
    int number = 0;
    bool is_final = false;
    for (const change::step& each : steps) {
        if (each.is_final && !std::exchange(is_final, true)) {
            made += "From here on, the change cannot be put back:\n";
        }
        made += each.forward.name.empty() ? ""
                                          : fmt::format("{:3}. {}.\n", ++number, each.forward.text);
    }
    for (const std::string& each : notes) {
        made += each + "\n";
    }
    return printable(made);
}

static nlohmann::json json_of_plan(const change_plan& plan) {
    std::vector<std::string> steps;
    for (const change::step& each : plan.steps) {
        if (!each.forward.name.empty()) {
            steps.push_back(each.forward.text);
        }
    }
    return {{"changes", !plan.steps.empty()}, {"steps", steps}, {"text", plan.text()}};
}

result<> run_change(const std::string& command, const change_options& how, nlohmann::json& report,
                    const planner& plan) {
    const auto places = ask_for_open_places();
    if (!places) {
        return tl::unexpected(places.error());
    }
    change_session session(*places, command, how, report);
    if (auto opened = session.open(); !opened || (session.has_resumed() && session.is_done())) {
        return opened;
    }
    const auto made =
        ask_for_open_places()
            .and_then(cluster_survey::take)
            .and_then([&](const cluster_survey& survey) { return plan(survey, session); });
    if (!made) {
        return tl::unexpected(made.error());
    }
    if (how.is_dry_run && how.as_json) {
        report = json_of_plan(*made);
        return {};
    }
    if (made->steps.empty()) {
        fmt::print("Nothing needs to change. {}\n", printable(made->summary));
        return {};
    }
    fmt::print("{}", made->text());
    std::fflush(stdout);
    if (how.is_dry_run) {
        return {};
    }
    return (how.is_confirmed ? result<>{} : setup::confirm("\nDo that?", "nothing was changed"))
        .and_then([&] { return session.carry_out(made->steps); })
        .map([&made] { fmt::print("{}\n", printable(made->summary)); });
}

} // namespace lockstep::daemon
