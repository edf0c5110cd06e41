// lockstep: what administrators ask of lockstepd, and what the engines' handlers call.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <iterator>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/daemon_client/client.hpp"
#include "agent/status/cluster_status.hpp"
#include "agent/status/service_progress.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep/arrival.hpp"
#include "daemon/cli/lockstep/command_help.hpp"
#include "daemon/cli/lockstep/drain_command.hpp"
#include "daemon/cli/lockstep/handler_commands.hpp"
#include "daemon/cli/lockstep/move_commands.hpp"
#include "daemon/cli/lockstep/status_view.hpp"
#include "daemon/cli/lockstep/working_directory.hpp"

namespace {

using namespace lockstep;
using daemon::request;
using daemon::verb;

constexpr int code_no_answer = 1;
constexpr int code_objection = 3;

int complain(const std::string& text) {
    fmt::print(stderr, "lockstep: {}\n", daemon::printable(text));
    return code_no_answer;
}

struct client_options {
    std::uint32_t wait_s = 30;
    daemon::time_limit start_limit; // for the services, if --wait is given
    std::string shown;              // the resource whose status is wanted
    bool as_json = false;
    bool is_dry_run = false;
    bool is_forced = false;
    bool is_shutdown = false;
};

constexpr std::chrono::seconds explained_within{5};

// What a resource waits for, while somebody waits for it. Empty: nobody can say.
std::string what_it_waits_for(const std::string& resource) {
    request what;
    what.what = verb::explain;
    what.resource = resource;
    const auto said = daemon::ask(what, explained_within);
    return said && said->code == 0 ? daemon::explanation_for_people(said->text).value_or("") : "";
}

// Empty if the daemon does not answer.
std::string present_status(std::chrono::seconds limit = explained_within) {
    const auto said = daemon::ask(request(), limit);
    return said && said->code == 0 ? said->text : "";
}

result<std::string> text_of_answer(const request& what, const std::string& said,
                                   const client_options& how) {
    if (what.what == verb::status) {
        return how.as_json
                   ? daemon::status_for_programs(said, how.shown)
                   : daemon::status_for_people(said, how.shown, ::isatty(STDOUT_FILENO) != 0);
    }
    return how.as_json                  ? result<std::string>(said + "\n")
           : what.what == verb::explain ? daemon::explanation_for_people(said)
           : what.what == verb::history ? status::history_for_people(said)
                                        : daemon::log_for_people(said);
}

bool is_move(verb what) {
    return what == verb::evict || what == verb::standby || what == verb::node_standby ||
           what == verb::leave || what == verb::rebalance;
}

bool stops_services(verb what) {
    return is_move(what) || what == verb::demote || what == verb::restart;
}

// What becomes of a request that has timed out. Empty: nothing is known, as of a hung daemon.
std::string outlook_for(const request& late, std::uint32_t waited_s) {
    const bool goes_on = is_move(late.what) || late.what == verb::restart;
    request status;
    status.what = verb::status;
    if ((!goes_on && late.what != verb::add_node) || !daemon::ask(status, explained_within)) {
        return {};
    }
    return goes_on ? fmt::format(
                         "the {} has not ended within {} s, and continues\n  -> lockstep status "
                         "shows its progress; lockstep --wait SECONDS waits longer",
                         late.what == verb::restart ? "restart" : "move", waited_s)
                   : fmt::format("{} has not joined within {} s\n  -> start corosync and lockstepd "
                                 "there, and repeat the command",
                                 late.node, waited_s);
}

std::string voting_nodes() {
    std::vector<std::string> names;
    const auto cluster = daemon::ask_for_status(explained_within);
    for (const auto& each : cluster.value_or(status::cluster_status{}).voters) {
        names.push_back(each.name);
    }
    return names.empty() ? "" : fmt::format(" The voting nodes are: {}.", fmt::join(names, ", "));
}

// What a request has done, if lockstepd answers it without a text.
std::string confirmation_of(const request& what) {
    switch (what.what) {
    case verb::release:
        return fmt::format("{} is neither on hold nor in maintenance now.\n", what.resource);
    case verb::add_node:
        return fmt::format("{} has a vote now.{}\n", what.node, voting_nodes());
    case verb::remove_node:
        return fmt::format("{} has no vote now; corosync.conf and drbd.conf are unchanged.{}\n",
                           what.node, voting_nodes());
    case verb::force_majority:
        return fmt::format("The offline nodes have lost their votes.{}\nAll resources are on hold "
                           "until lockstep release. When a node returns, run lockstep add-node.\n",
                           voting_nodes());
    default:
        return {};
    }
}

int run(const request& what, const client_options& how) {
    std::string why;
    std::string outlook;
    const std::string before =
        what.what == verb::demote ? present_status(std::chrono::seconds(1)) : "";
    const auto said = daemon::ask(what, std::chrono::seconds(how.wait_s), [&] {
        why = what.what == verb::promote ? what_it_waits_for(what.resource) : "";
        outlook = outlook_for(what, how.wait_s);
    });
    if (!said) {
        complain(outlook.empty() ? said.error().text() : outlook);
        fmt::print(stderr, "{}", why);
        return code_no_answer;
    }
    if (said->code != 0) {
        complain(said->text);
        return said->code;
    }
    // The answer cannot say these things, because older clients accept no text with a success.
    if (is_move(what.what)) {
        fmt::print(
            stderr, "{}",
            daemon::forced_demotions_for_people(present_status(), what.resource).value_or(""));
    } else if (!before.empty()) {
        fmt::print(
            stderr, "{}",
            daemon::idle_demotion_for_people(before, present_status(), what.resource).value_or(""));
    }
    if (said->text.empty()) {
        fmt::print("{}", daemon::printable(confirmation_of(what)));
        return 0;
    }
    const auto text = text_of_answer(what, said->text, how);
    if (!text) {
        return complain(text.error().text());
    }
    fmt::print("{}", how.as_json ? *text : daemon::printable(*text));
    return 0;
}

int exit_code_of(const result<>& done) {
    return done ? 0 : complain(done.error().text());
}

// systemd sets SERVICE_RESULT for the stop of a unit. A refusal cannot keep a node from shutting
// down, and would only keep it from leaving in order.
result<> check_quorum(const request& move, const client_options& how) {
    if (move.what == verb::evict || move.what == verb::rebalance || how.is_forced ||
        how.is_shutdown || std::getenv("SERVICE_RESULT") != nullptr) {
        return {};
    }
    return daemon::check_quorum_without(move.node);
}

bool is_on_standby(const status::cluster_status& cluster, const std::string& node) {
    return std::ranges::any_of(
        cluster.voters, [&node](const auto& each) { return each.name == node && each.standby; });
}

daemon::refused_stops stops_refused_by(const client_options& how) {
    return how.is_forced ? daemon::refused_stops::none : daemon::refused_stops::of_services;
}

int move_and_await(const request& what, const client_options& how) {
    const std::chrono::seconds limit(how.wait_s);
    const auto before = daemon::ask_for_status(limit);
    const auto planned = before.and_then([&](const status::cluster_status& cluster) {
        return daemon::plan_moves(what, cluster, stops_refused_by(how), limit);
    });
    if (!planned) {
        return complain(planned.error().text());
    }
    if (const int code = run(what, how); code != 0) {
        return code;
    }
    for (const std::string& each : planned->stops) {
        fmt::print(stderr, "lockstep: warning: {}\n", daemon::printable(each));
    }
    const bool may_return = (what.what == verb::standby || what.what == verb::node_standby) &&
                            !how.is_forced && !is_on_standby(*before, planned->node);
    return exit_code_of(may_return ? daemon::await_arrivals_or_return(
                                         planned->node, planned->arrivals, how.start_limit)
                                   : daemon::await_arrivals(planned->arrivals, how.start_limit));
}

// A restart also stops the running resources of the group, which start again after its answer.
int start_and_await(const request& what, const client_options& how) {
    const auto before = daemon::ask_for_status(std::chrono::seconds(how.wait_s));
    if (!before) {
        return complain(before.error().text());
    }
    if (const int code = run(what, how); code != 0) {
        return code;
    }
    const auto* const named = before->find(what.resource);
    std::vector<daemon::arrival> arrivals;
    for (const status::cluster_status::resource& each : before->resources) {
        const std::string node = status::serving_node(each);
        if (&each == named) {
            arrivals.push_back({each.name, {}, what.what == verb::promote ? before->self : node});
        } else if (what.what == verb::restart && named != nullptr && !named->group.empty() &&
                   each.group == named->group && !node.empty()) {
            arrivals.push_back({each.name, {}, node});
        }
    }
    return exit_code_of(daemon::await_arrivals(arrivals, how.start_limit));
}

// The wait for a resync and the move share one limit, of which a shutdown keeps half for the move.
int run_move(const request& what, client_options how) {
    const std::chrono::seconds limit(how.wait_s);
    if (const auto kept = check_quorum(what, how); !kept) {
        return exit_code_of(kept);
    }
    if (how.is_dry_run) {
        return exit_code_of(daemon::print_preview(
            what, limit, how.as_json ? daemon::preview_form::json : daemon::preview_form::planned));
    }
    if (what.what == verb::rebalance) {
        const auto shown = daemon::print_preview(what, limit, daemon::preview_form::real);
        return shown ? move_and_await(what, how) : exit_code_of(shown);
    }
    const auto began = std::chrono::steady_clock::now();
    if (how.is_shutdown) {
        request first;
        first.what = verb::begin_shutdown;
        daemon::ask(first, explained_within); // an older daemon refuses it, and leaves all the same
    }
    if (const auto ready = how.is_forced ? result<>{}
                                         : daemon::await_second_copies(
                                               what, what.what == verb::leave ? limit / 2 : limit);
        !ready) {
        return exit_code_of(ready);
    }
    const auto waited =
        std::chrono::floor<std::chrono::seconds>(std::chrono::steady_clock::now() - began);
    how.wait_s = static_cast<std::uint32_t>(
        std::max(what.what == verb::leave ? limit - waited : limit, std::chrono::seconds(1))
            .count());
    return what.what == verb::leave ? run(what, how) : move_and_await(what, how);
}

CLI::App* add_drain(CLI::App& program, daemon::drain_options& into) {
    CLI::App* const made = program.add_subcommand(
        "drain", "moves the services off a node, upgrades or reboots it, and waits for its resync");
    made->add_option("NODE", into.node, "by default this one");
    made->add_option("--run", into.command, "shell command to run once this node is free");
    made->add_flag("--force", into.is_forced, "also if the quorum needs the node");
    made->add_flag("--reboot", into.reboots, "then reboots that node");
    return made;
}

} // namespace

// What needs more libraries than the engines' handlers should wait for is a program of its own.
int run_setup(const CLI::App& command, std::span<char*> arguments) {
    std::error_code code;
    const auto here = std::filesystem::read_symlink("/proc/self/exe", code);
    const std::string& name = command.get_name();
    const std::string program =
        here.parent_path().parent_path() / "lib/lockstep" /
        (name == "scrub" || name == "divergence" || name == "snapshot" ? "lockstep-" + name
         : name == "takeover" || name == "rollback"                    ? "lockstep-takeover"
                                                                       : "lockstep-setup");
    std::vector<std::string> words(std::ranges::find(arguments, name), arguments.end());
    words.insert(words.begin(), program);
    std::vector<char*> given;
    std::transform(words.begin(), words.end(), std::back_inserter(given),
                   [](std::string& each) { return each.data(); });
    given.push_back(nullptr);
    ::execv(program.c_str(), given.data());
    return complain(fail_errno(errno, "can't be run", program).value().text());
}

int main(int argc, char** argv) try {
    request what;
    client_options how;
    CLI::App program("lockstep: the cluster's view of its replicated resources");
    program.set_version_flag("--version", LOCKSTEP_VERSION);
    program.require_subcommand(1);
    program.add_option("--wait", how.wait_s, "seconds to wait for the daemon and for what it does")
        ->check(CLI::Range(1, 86'400))
        ->capture_default_str();
    const auto command = [&](verb which, const char* about) {
        CLI::App* const made = program.add_subcommand(std::string(daemon::name_of(which)), about);
        made->callback([&what, which] { what.what = which; });
        return made;
    };
    const auto with_resource = [&](CLI::App* to) {
        return to->add_option("RESOURCE", what.resource, "its name in drbd.conf");
    };
    const auto with_node = [&](CLI::App* to, const std::string& name = "NODE") {
        return to->add_option(name, what.node, "name of a node, or corosync's number of it");
    };
    const auto with_votes = [&](CLI::App* to) {
        to->add_option("--votes", what.votes, "number of votes of the node")
            ->check(CLI::Range(1, 1000))
            ->capture_default_str();
    };
    const auto with_json = [&](CLI::App* to) {
        to->add_flag("--json", how.as_json, "for programs");
        return to;
    };
    const auto with_dry_run = [&](CLI::App* to) {
        to->add_flag("--dry-run", how.is_dry_run, "shows what would move, and changes nothing");
        with_json(to)->get_option("--json")->needs("--dry-run");
        return to;
    };
    const auto with_force = [&](CLI::App* to) {
        to->add_flag("--force", how.is_forced,
                     "also if a service stops, or the quorum needs the node");
        return with_dry_run(to);
    };
    with_json(command(verb::status, "shows the cluster as this node's daemon sees it"))
        ->add_option("RESOURCE", how.shown, "shows the details of this one, or of 'all'");
    with_resource(
        with_json(command(verb::explain, "explains why a resource is or is not Primary here")))
        ->required();
    with_json(command(verb::log, "prints the recent log of this node's daemon"));
    with_resource(command(verb::promote, "makes this node primary"))->required();
    with_resource(command(verb::demote, "demotes this node and puts the resource on hold"))
        ->required();
    CLI::App* const evict = with_dry_run(command(verb::evict, "moves the Primary to another node"));
    with_resource(evict)->required();
    with_node(evict, "--to");
    with_dry_run(command(verb::rebalance, "moves as few resources as needed for an even spread"));
    CLI::App* const restart =
        command(verb::restart, "restarts the services of a resource where it runs");
    with_resource(restart)->required();
    restart->add_option("STEP", what.argument, "only this step, and those after it");
    daemon::drain_options drained;
    const CLI::App* const drain = add_drain(program, drained);
    with_resource(command(verb::hold, "turns automatic promotion off"))->required();
    with_resource(
        command(verb::maintenance, "sets a hold, and stops monitoring and restarting the services"))
        ->required();
    with_resource(command(verb::release, "ends a hold, or maintenance"))->required();
    with_json(command(verb::history, "lists the last failovers with their causes and durations"));
    with_node(with_force(
        command(verb::standby, "moves all resources away from a node; by default this one")));
    with_node(command(verb::online, "ends standby"));
    command(verb::rejoin, "ends a leave, but keeps a standby");
    command(verb::force_majority, "removes all offline voting nodes without a majority")
        ->add_flag("--others-are-off")
        ->disable_flag_override()
        ->description("confirms that they are off, and will not return with their state")
        ->required();
    with_resource(
        command(verb::may_force, "checks whether lockstepd would accept a forced promotion"))
        ->required();
    CLI::App* const may_stop = program.add_subcommand(
        "may-stop", "checks whether a resource keeps its quorum without this node");
    with_resource(may_stop)->required();
    with_force(
        command(verb::leave, "enters standby and disconnects the replicas, before a shutdown"))
        ->add_flag("--shutdown", how.is_shutdown, "starts no service again, even if a stop fails");
    with_node(command(verb::fence, "switches a node off"))->required();
    command(verb::reload, "reads drbd.conf and lockstep.conf again");
    with_votes(
        command(verb::init, "creates the cluster record, with this node as the first that votes"));
    CLI::App* const add = command(verb::add_node, "adds a voting node");
    with_node(add)->required();
    with_votes(add);
    with_node(command(verb::remove_node, "removes a voting node"))->required();
    CLI::App* const create = command(verb::create, "creates the record of a resource");
    with_resource(create)->required();
    with_node(create, "--in-sync")->description("the node whose disk has the data");
    with_resource(command(verb::remove, "removes the record of a resource"))->required();
    const CLI::App* setup = nullptr;
    for (const auto& [name, about] :
         {std::pair("setup", "sets up a pair, with or without a voter, interactively"),
          std::pair("add", "makes the service of a recipe highly available"),
          std::pair("apply",
                    "checks this node's configuration files, and installs them on all nodes"),
          std::pair("join", "joins a cluster by the invitation of setup or invite"),
          std::pair("invite", "adds a node, or replaces a dead one"),
          std::pair("add-quorum-device", "gives two nodes a third vote from corosync-qnetd"),
          std::pair("add-fencing", "tries the fencing devices of nodes, and configures them"),
          std::pair("replicas", "adds, moves or removes replicas"),
          std::pair("grow", "grows the logical volumes, the device and the file system"),
          std::pair("retire", "ends a resource"),
          std::pair("shutdown", "stops all services, and powers all nodes off"),
          std::pair("change", "shows the last change, or ends an unfinished one"),
          std::pair("report", "writes an archive for a bug report"),
          std::pair("versions", "lists or compares the applied versions of these files"),
          std::pair("doctor", "checks the configuration"),
          std::pair("certificates", "creates a CA and the TLS certificates of nodes"),
          std::pair("scrub", "compares all replicas, and repairs by majority"),
          std::pair("divergence",
                    "describes a split brain, and shows the data that its repair discarded"),
          std::pair("takeover", "makes a distant copy Primary after the loss of the other site"),
          std::pair("rollback", "returns a sync target to its last consistent state"),
          std::pair("snapshot", "runs a command in a snapshot of this node's replica"),
          std::pair("rehearse", "tries the start of a service on a private copy of a standby"),
          std::pair("from-cman", "converts a cluster.conf")}) {
        CLI::App* const made = program.add_subcommand(name, about);
        made->set_help_flag();
        made->prefix_command();
        made->callback([&setup, made] { setup = made; });
    }
    daemon::handler_commands handlers(program);
    daemon::group_commands(program);
    try {
        // CLI11 would take the words after the -- of a snapshot for its own.
        program.parse(argc > 2 && argv[1] == std::string_view("snapshot") ? 2 : argc, argv);
    } catch (const CLI::ParseError& wrong) {
        return daemon::report_usage(program, wrong);
    }
    if (setup != nullptr) {
        if (setup->get_name() == "retire" || setup->get_name() == "shutdown" ||
            setup->get_name() == "replicas") {
            daemon::leave_replicated_directory();
        }
        return run_setup(*setup, {argv + 1, argv + argc});
    }
    if (!what.node.empty() && (what.what == verb::standby || what.what == verb::online)) {
        what.what = what.what == verb::standby ? verb::node_standby : verb::node_online;
    }
    if (may_stop->parsed()) {
        const auto kept = daemon::check_quorum_without({}, what.resource);
        return exit_code_of(kept) == 0 ? 0 : code_objection;
    }
    if (drain->parsed() || (!how.is_dry_run && stops_services(what.what))) {
        daemon::leave_replicated_directory();
    }
    if (program.count("--wait") != 0) {
        how.start_limit = std::chrono::seconds(how.wait_s);
    }
    if (drain->parsed()) {
        // The stop of a service may take its whole stop-limit.
        drained.limit = how.start_limit.value_or(std::chrono::seconds(600));
        return exit_code_of(daemon::drain(drained));
    }
    const bool starts_services = what.what == verb::restart || what.what == verb::promote;
    return handlers.is_given()  ? handlers.run()
           : is_move(what.what) ? run_move(what, how)
           : starts_services    ? start_and_await(what, how)
                                : run(what, how);
} catch (const std::exception& problem) {
    std::fprintf(stderr, "lockstep: %s\n", problem.what());
    return 1;
}
