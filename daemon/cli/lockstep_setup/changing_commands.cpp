#include "daemon/cli/lockstep_setup/changing_commands.hpp"

#include <fcntl.h>

#include <iostream>
#include <memory>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/add_command.hpp"
#include "daemon/cli/lockstep_setup/apply_command.hpp"
#include "daemon/cli/lockstep_setup/commands/change_command.hpp"
#include "daemon/cli/lockstep_setup/commands/device_command.hpp"
#include "daemon/cli/lockstep_setup/commands/fencing_command.hpp"
#include "daemon/cli/lockstep_setup/commands/grow_command.hpp"
#include "daemon/cli/lockstep_setup/commands/replicas_command.hpp"
#include "daemon/cli/lockstep_setup/commands/retire_command.hpp"
#include "daemon/cli/lockstep_setup/commands/shutdown_command.hpp"
#include "daemon/cli/lockstep_setup/joining/invite_command.hpp"
#include "daemon/cli/lockstep_setup/joining/join_command.hpp"
#include "daemon/cli/lockstep_setup/json_output.hpp"
#include "daemon/cli/lockstep_setup/setup_command.hpp"
#include "daemon/cli/setup/interview.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

namespace {

// With --json the standard output has only the report, and the progress goes to standard error.
result<> run_reported(const change_options& how,
                      const std::function<result<>(nlohmann::json&)>& run) {
    const bool reports_result = how.as_json && !how.is_dry_run;
    const owned_fd output(reports_result ? ::fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3) : -1);
    nlohmann::json report;
    if (reports_result) {
        ::dup2(STDERR_FILENO, STDOUT_FILENO);
        report["changed"] = false;
    }
    result<> done = run(report);
    std::cout << std::flush;
    std::fflush(stdout);
    if (reports_result) {
        ::dup2(output.get(), STDOUT_FILENO);
        report["error"] = done ? "" : done.error().text();
    }
    if (how.as_json && !report.is_null()) {
        print_json(report);
    }
    return done;
}

class command_list {
public:
    command_list(CLI::App& program, chosen_command& chosen) : program_(program), chosen_(chosen) {}

    // The options live as long as the program.
    template <class Options>
    std::pair<CLI::App*, Options*>
    add(const char* name, const char* about,
        std::function<result<>(const Options&, nlohmann::json&)> run) {
        const auto how = std::make_shared<Options>();
        CLI::App* const made = program_.add_subcommand(name, about);
        made->add_flag("--dry-run", how->change.is_dry_run, "shows the plan, and changes nothing");
        made->add_flag("--json", how->change.as_json, "for programs");
        made->callback([&chosen = chosen_, how, run] {
            chosen = [how, run] {
                return run_reported(how->change,
                                    [&](nlohmann::json& report) { return run(*how, report); });
            };
        });
        return {made, how.get()};
    }

private:
    CLI::App& program_;
    chosen_command& chosen_;
};

void add_yes(CLI::App* to, change_options& how) {
    to->add_flag("--yes", how.is_confirmed, "does not ask");
}

void add_yes_and_keep(CLI::App* to, change_options& how) {
    add_yes(to, how);
    to->add_flag("--keep", how.keeps_failure,
                 "does not put the earlier state back after a failure");
}

void add_setup_and_join(command_list& all, const std::string& host) {
    const auto [setup, wanted] = all.add<setup_options>(
        "setup", "sets up a pair, with or without a voter, or three replicas",
        [host](const auto& how, auto& report) { return set_up(how, host, report); });
    for (const setup::question& each : setup::questions_for(wanted->given)) {
        setup->add_option(
            each.option, *each.answer,
            each.text + (each.option.ends_with("-fencing") ? "; - reads a line of input" : ""));
    }
    setup->add_flag("--yes", wanted->change.is_confirmed,
                    "Asks no questions and uses the defaults");
    const auto [invite, invited] =
        all.add<invite_options>("invite", "adds a node, or replaces a dead one", invite_node);
    invite->add_option("NODE", invited->node, "its name, as uname -n prints it")->required();
    invite
        ->add_option("--address", invited->addresses,
                     "of a new node, for each link of corosync; by default that of its name")
        ->allow_extra_args(false);
    invite->add_flag("--overwrite", invited->overwrites, "also if its disks hold data");
    invite->add_option("--valid-for", invited->valid_for_s, "seconds until the invitation expires")
        ->check(CLI::Range(1, 86'400))
        ->capture_default_str();
    const auto [join, joining] = all.add<join_options>(
        "join", "joins a cluster by the invitation of setup or invite", join_cluster);
    join->add_option("INVITATION", joining->invitation, "- reads it from the standard input")
        ->required();
}

void add_addition(command_list& all, const std::string& host) {
    const auto [made, into] = all.add<add_options>(
        "add", "makes the service of a recipe highly available",
        [host](const auto& how, auto& report) { return add_service(how, host, report); });
    made->add_option("RESOURCE", into->resource, "a new one, or one without services")->required();
    made->add_option("--recipe", into->recipe, "its name, or the path of its file")->required();
    made->add_option("--address", into->address,
                     "of the service, as 192.0.2.10/24; by default it has none");
    made->add_option("--address-agent", into->address_agent,
                     "moves the address in a cloud: 'PROVIDER:TYPE NAME=VALUE...'");
    made->add_option("--set", into->variables,
                     "NAME=VALUE: a variable of the recipe, such as fstype=xfs")
        ->allow_extra_args(false);
    made->add_option("--disk", into->disk,
                     "for a new resource: each node that has it gets a replica");
    made->add_option("--interface", into->interface, "by default the one in the address's network")
        ->needs("--address");
    made->add_option("--directory", into->directory, "for the mount; by default /srv/RESOURCE");
    made->add_flag("--use-copy", into->uses_copy,
                   "serves the files that the resource holds already");
    add_yes_and_keep(made, into->change);
}

void add_apply(command_list& all) {
    const auto [made, into] = all.add<apply_options>(
        "apply", "checks this node's configuration files, and installs them on all nodes",
        apply_files);
    made->add_option("VERSION", into->version, "applies this earlier version instead")
        ->check(check_version_number);
    CLI::Option* const merge =
        made->add_option("--merge", into->merged_file,
                         "first merges this file's settings into lockstep.conf; - reads the "
                         "standard input")
            ->excludes("VERSION");
    made->add_option("--except", into->left_out,
                     "leaves out the merged settings that name this resource")
        ->allow_extra_args(false)
        ->needs(merge);
    made->add_flag("--force", into->is_forced, "also if the checks find errors");
    made->add_flag("--allow-shrink", into->may_shrink, "also if a device becomes smaller");
    add_yes_and_keep(made, into->change);
}

void add_life_cycle(command_list& all) {
    const auto [replicas, placed] =
        all.add<replicas_options>("replicas", "adds, moves or removes replicas", change_replicas);
    replicas->add_option("RESOURCE", placed->resource, "its name in drbd.conf")->required();
    replicas
        ->add_option("NODE", placed->nodes,
                     "all that are to have one; NODE:DISK names a new one's disk")
        ->required();
    replicas->add_flag("--overwrite", placed->overwrites, "also if a new disk holds data");
    add_yes_and_keep(replicas, placed->change);
    const auto [grow, grown] = all.add<grow_options>(
        "grow", "grows the logical volumes, the device and the file system", grow_resource);
    grow->add_option("RESOURCE", grown->resource, "its name in drbd.conf")->required();
    grow->add_option("SIZE", grown->size,
                     "of each logical volume, as 20G; by default the disks stay as they are");
    grow->add_option("--volume", grown->volume, "the one that SIZE is for");
    add_yes(grow, grown->change);
    const auto [retire, retired] =
        all.add<retire_options>("retire", "ends a resource", retire_resource);
    retire->add_option("RESOURCE", retired->resource, "its name in drbd.conf")->required();
    retire->add_option("--keep-on", retired->kept_on,
                       "the node where the service goes on, with local files");
    add_yes(retire, retired->change);
    struct shutdown_options {
        change_options change;
    };
    const auto [shutdown, stopped] = all.add<shutdown_options>(
        "shutdown", "stops all services, and powers all nodes off",
        [](const auto& how, auto& report) { return shut_cluster_down(how.change, report); });
    add_yes(shutdown, stopped->change);
}

void add_devices(command_list& all) {
    const auto [device, voting] = all.add<device_options>(
        "add-quorum-device", "gives two nodes a third vote from corosync-qnetd", add_quorum_device);
    device->add_option("HOST", voting->login, "or USER@HOST, for ssh")->required();
    add_yes_and_keep(device, voting->change);
    const auto [fencing, fenced] = all.add<fencing_options>(
        "add-fencing", "tries the fencing devices of nodes, and configures them", add_fencing);
    fencing
        ->add_option("NODE_AND_DEVICE", fenced->words,
                     "as: alpha 'fence_ipmilan ip=... password=...'; - reads a device from the "
                     "standard input")
        ->required();
    add_yes(fencing, fenced->change);
}

void add_change(CLI::App& program, chosen_command& chosen) {
    const auto how = std::make_shared<change_command_options>();
    CLI::App* const made =
        program.add_subcommand("change", "shows the last change, or ends an unfinished one");
    CLI::Option* const json = made->add_flag("--json", how->as_json, "for programs");
    CLI::Option* const undo = made->add_flag("--undo", how->undoes, "puts it back")->excludes(json);
    made->add_flag("--abandon", how->abandons, "leaves it half done")->excludes(json, undo);
    made->callback([&chosen, how] { chosen = [how] { return show_or_end_change(*how); }; });
}

} // namespace

std::string check_version_number(const std::string& word) {
    return CLI::PositiveNumber(word).empty()
               ? ""
               : fmt::format("'{}' is not the number of a version. lockstep versions lists them; "
                             "lockstep apply without a number installs this node's files.",
                             printable_line(word));
}

void add_changing_commands(CLI::App& program, const std::string& host, chosen_command& chosen) {
    command_list all(program, chosen);
    add_setup_and_join(all, host);
    add_addition(all, host);
    add_apply(all);
    add_life_cycle(all);
    add_devices(all);
    add_change(program, chosen);
}

} // namespace lockstep::daemon
