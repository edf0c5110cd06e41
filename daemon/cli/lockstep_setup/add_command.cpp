#include "daemon/cli/lockstep_setup/add_command.hpp"

#include <unistd.h>

#include <iostream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/lockstep_setup/actions/add_copy.hpp"
#include "daemon/cli/lockstep_setup/actions/added_service.hpp"
#include "daemon/cli/lockstep_setup/actions/copy_passes.hpp"
#include "daemon/cli/lockstep_setup/actions/file_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/resource_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/service_files.hpp"
#include "daemon/cli/lockstep_setup/apply_command.hpp"
#include "daemon/cli/lockstep_setup/commands/replica_plan.hpp"
#include "daemon/cli/recipe/recipe_check.hpp"
#include "daemon/cli/recipe/service_texts.hpp"
#include "daemon/cli/setup/interview.hpp"
#include "daemon/cli/setup/plan.hpp"

namespace lockstep::daemon {

namespace {

// The service keeps running until nearly all of its files are on the resource, and no manager knows
// of it before all are.
class addition_steps {
public:
    addition_steps(const add_plan& plan, const std::string& host, apply::file_set files)
        : plan_(plan), task_(plan.preparation), name_(task_.resource), host_(host),
          files_(std::move(files)) {}

    result<std::vector<change::step>> make() {
        if (!plan_.is_configured) {
            add_resource();
            add_copy();
            add_hand_over();
        }
        made_.add(change::step{in_driver("Wait for the service", first_start())});
        if (!plan_.is_configured && !task_.links.empty()) {
            made_.add(hide_local_files{name_, task_.nodes, plan_.backup_advice}.step());
        }
        for (const recipe::hand_over& each : plan_.service.hand_overs) {
            if (!plan_.is_configured) {
                made_.add(
                    {in_driver_on(host_, "Forget the old server on " + host_,
                                  run_recipe_command{each.finish}, change::if_offline::skipped),
                     {},
                     true});
            }
        }
        return (plan_.is_configured ? result<>{} : try_files()).map([this] { return made_.steps; });
    }

private:
    bool is_new() const { return !plan_.resource_text.empty(); }

    std::vector<std::string> primitives() const {
        std::vector<std::string> all;
        while (plan_.is_for_pacemaker() && all.size() < plan_.service.steps.size()) {
            all.push_back(recipe::primitive_name(plan_.service, name_, all.size()));
        }
        return all;
    }

    change::step edit(std::string text, const std::map<std::string, std::string>& contents) {
        const apply::file_set before = files_;
        for (const auto& [path, content] : contents) {
            files_.try_emplace(path, apply::stored_file{0644, {}}).first->second.content = content;
        }
        return editing_step(std::move(text), before, files_);
    }

    void add_resource() {
        made_.add(plan_.certificates.step());
        if (plan_.needs_record) {
            made_.add({in_driver("Create the record of " + name_,
                                 change_record{"create", name_, {"--in-sync", host_}}),
                       in_driver("Remove the record of " + name_, change_record{"remove", name_})});
        }
        if (is_new()) {
            made_.add(edit("Apply the file of " + name_,
                           {{setup::resource_file_of(plan_.replicas), plan_.resource_text}}));
        }
        if (!task_.disk.empty()) {
            add_bring_up();
        }
        made_.add({in_driver_on(host_, fmt::format("Make {} the Primary", host_),
                                begin_replication{name_, plan_.clone,
                                                  task_.disk.empty() ? 0 : task_.nodes.size()}),
                   !is_new() ? change::action{}
                   : plan_.is_for_pacemaker()
                       ? in_driver("Remove the clone",
                                   remove_from_pacemaker{{plan_.clone, "drbd_" + name_}})
                       : in_driver("Demote " + name_, stop_resources{{name_}})});
    }

    void add_bring_up() {
        const node_task task{.action = task_.action,
                             .resource = name_,
                             .nodes = task_.nodes,
                             .disk = task_.disk,
                             .minor = task_.minor,
                             .device_uuid = new_device_uuid(),
                             .has_spare_slots = plan_.replicas.has_spare_slots};
        drop_replica inverse{name_, {}, task.device_uuid, plan_.has_file_system ? host_ : ""};
        for (const std::string& each : task_.nodes) {
            inverse.disks[each] = {{static_cast<unsigned>(std::stoul(task_.minor)), task_.disk}};
        }
        made_.add({in_driver(fmt::format("Bring {} up on {}", name_, fmt::join(task_.nodes, ", ")),
                             prepare_nodes{task}, task_.nodes),
                   on_nodes(is_new() ? task_.nodes : node_list{},
                            fmt::format("Take {} down, and erase its disks", name_), inverse,
                            change::if_offline::deferred)});
    }

    data_move move() const {
        const services::mount_step& mount = plan_.service.mount();
        data_move made{name_,
                       mount.device,
                       mount.directory,
                       mount.type,
                       plan_.clone,
                       plan_.moved_paths(),
                       plan_.service.initializers,
                       {},
                       plan_.uses_copy,
                       mount.directory + ".saved"};
        for (int number = 2; has_entry_at(made.saved_directory); ++number) {
            made.saved_directory = fmt::format("{}.saved-{}", mount.directory, number);
        }
        for (const services::service_step& each : plan_.service.steps) {
            const auto* const agent = std::get_if<services::agent_step>(&each.what);
            for (const auto& [key, value] : agent != nullptr && agent->type == "tickle"
                                                ? agent->parameters
                                                : decltype(agent->parameters){}) {
                if (key == "file") {
                    made.scratch_files.push_back(value);
                }
            }
        }
        return made;
    }

    void add_copy() {
        const auto release = in_driver_on(host_, "Unmount " + plan_.service.mount().directory,
                                          release_copy{move()}, change::if_offline::skipped);
        made_.add(
            {in_driver_on(host_, "Copy the files while the service runs", copy_in_early{move()}),
             release});
        node_task task = task_;
        task.disk.clear();
        task.nodes.erase(task.nodes.begin());
        made_.add(preparing_step(fmt::format("Prepare {}", fmt::join(task.nodes, ", ")), task,
                                 plan_.surveys));
        for (const recipe::hand_over& each : plan_.service.hand_overs) {
            made_.add(
                {in_driver_on(host_, "Stop the server on " + host_, run_recipe_command{each.stop}),
                 in_driver_on(host_, "Start the server as it was",
                              run_recipe_command{each.resume})});
        }
        task.nodes = {host_};
        made_.add(preparing_step("Stop the service on " + host_, task, plan_.surveys));
        made_.add(
            {in_driver_on(host_, "Copy the last differences", copy_in_rest{move()}), release});
    }

    void add_hand_over() {
        made_.add(
            {{}, in_driver_on(host_, "Copy back what the service has written", copy_back{move()})});
        if (plan_.is_for_pacemaker()) {
            std::vector<std::string> ids = primitives();
            ids.insert(ids.begin(), recipe::group_of(name_));
            made_.add({in_driver_on(host_, "Load the service into Pacemaker",
                                    load_into_pacemaker{fmt::format("/etc/drbd.d/{}.crm", ids[0]),
                                                        plan_.crm_text}),
                       in_driver("Remove the service from Pacemaker", remove_from_pacemaker{ids})});
            if (plan_.rehearses) {
                made_.add(edit("Apply the schedule of its rehearsals",
                               {{setup_files().lockstep, plan_.settings_text}}));
            }
            return;
        }
        std::map<std::string, std::string> contents = {
            {setup_files().lockstep, plan_.settings_text}};
        if (const std::string links = recipe::links_file_of(name_); !task_.links.empty()) {
            contents[links] = task_.files.at(links);
        }
        made_.add(edit("Apply the steps of the service", contents));
    }

    await_added_service first_start() const {
        await_added_service made{name_, primitives()};
        for (const recipe::health_check& each : recipe::health_checks(plan_.service)) {
            made.checks.push_back({each.unit, each.command});
        }
        for (const services::service_step& each : plan_.service.steps) {
            made.limit_s += static_cast<std::uint32_t>(each.start_limit.count());
        }
        for (const auto& [path, access] : task_.access) {
            if (access.mode == 0600) {
                made.private_files.push_back(path);
            }
        }
        return made;
    }

    // The steps may need the recipe's own files.
    result<> try_files() const {
        apply::file_set files = files_;
        for (const auto& [path, content] : task_.files) {
            if (path == recipe::links_file_of(name_) || task_.access.contains(path)) {
                files[path] = {task_.access.contains(path) ? task_.access.at(path).mode : 0644,
                               content};
            }
        }
        return try_on_nodes(files, name_);
    }

    const add_plan& plan_;
    const node_task& task_;
    const std::string& name_;
    const std::string& host_;
    apply::file_set files_; // as the steps so far leave them
    change_plan made_;
};

// The contents of the files are only in "text", which hides their secrets.
nlohmann::json json_of_addition(const add_plan& plan) {
    const node_task& task = plan.preparation;
    return {{"resource", task.resource},
            {"configured", plan.is_configured},
            {"manager", plan.is_for_pacemaker() ? "pacemaker" : "lockstepd"},
            {"nodes", task.nodes},
            {"disk", task.disk},
            {"files", remove_service_files::of(task).files},
            {"links", task.links},
            {"copies", plan.copies},
            {"enable", task.enabled},
            {"disable", task.disabled},
            {"warnings", plan.warnings},
            {"text", plan.text()}};
}

// Edits that are not ours would reach all nodes with ours, so they are shown and applied first.
// Until Pacemaker has a clone, doctor takes its handlers for an error.
result<> run_addition(const add_options& how, const add_plan& plan, change_session& session,
                      nlohmann::json& report) {
    const bool reports_plan = how.change.is_dry_run && how.change.as_json;
    driver& with = session.own_driver();
    const auto files = with.places().local_files();
    const auto own_steps = files.and_then(
        [&](const auto& all) { return addition_steps(plan, with.self(), all).make(); });
    if (!own_steps) {
        return tl::unexpected(own_steps.error());
    }
    reports_plan ? void(report = json_of_addition(plan))
                 : void(std::cout << plan.text() << std::endl);
    nlohmann::json unused;
    auto steps = plan_version({.change = how.change, .is_forced = plan.is_for_pacemaker()}, *files,
                              with, reports_plan ? report["apply"] : unused);
    const bool changes =
        !plan.is_configured || (steps && !steps->empty() && !plan.is_for_pacemaker());
    if (reports_plan) {
        report["changes"] = changes;
    }
    if (!steps || how.change.is_dry_run) {
        return steps.map([](const auto&) {});
    }
    if (!changes) {
        return session.only_check(own_steps->back().forward);
    }
    steps->insert(steps->end(), own_steps->begin(), own_steps->end());
    std::fflush(stdout);
    return (how.change.is_confirmed ? result<>{}
                                    : setup::confirm("\nDo that?", "nothing was changed"))
        .and_then([&] { return session.carry_out(*steps); });
}

} // namespace

result<> add_service(const add_options& how, const std::string& host, nlohmann::json& report) {
    if (::geteuid() != 0) {
        return fail("only root can add a service", {}, "run it as root");
    }
    return check_majority_for_addition()
        .and_then(ask_for_open_places)
        .and_then([&](const daemon_places& places) {
            change_session session(places, "add " + how.resource, how.change, report);
            if (auto opened = session.open();
                !opened || (session.has_resumed() && session.is_done())) {
                return opened;
            }
            return plan_addition(how, host).and_then(
                [&](const add_plan& plan) { return run_addition(how, plan, session, report); });
        });
}

} // namespace lockstep::daemon
