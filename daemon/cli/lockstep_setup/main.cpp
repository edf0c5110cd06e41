// lockstep-setup: the commands of `lockstep` that set a cluster up, change it or check it. It is a
// program of its own, for what it reads needs libraries that the engines' handlers should not wait
// for.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <span>
#include <string>
#include <sys/stat.h>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/drbdmon/cluster_watch.hpp"
#include "agent/status/verdict.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/cli/cman/conversion.hpp"
#include "daemon/cli/doctor/checks.hpp"
#include "daemon/cli/doctor/report.hpp"
#include "daemon/cli/lockstep_setup/add_server.hpp"
#include "daemon/cli/lockstep_setup/apply_command.hpp"
#include "daemon/cli/lockstep_setup/apply_here.hpp"
#include "daemon/cli/lockstep_setup/changing_commands.hpp"
#include "daemon/cli/lockstep_setup/commands/freeze_command.hpp"
#include "daemon/cli/lockstep_setup/commands/rehearse_command.hpp"
#include "daemon/cli/lockstep_setup/commands/report_command.hpp"
#include "daemon/cli/lockstep_setup/new_addresses.hpp"
#include "daemon/cli/lockstep_setup/node_tasks.hpp"
#include "daemon/cli/lockstep_setup/this_pacemaker.hpp"
#include "daemon/cli/lockstep_setup/this_setup.hpp"
#include "daemon/cli/setup/certificates.hpp"
#include "daemon/config/secrets.hpp"
#include "daemon/fencing/settings.hpp"
#include "kernel/base/text_file.hpp"
#include "kernel/tls/authority.hpp"

namespace {

using namespace lockstep;

int complain(const error& why) {
    fmt::print(stderr, "lockstep: {}\n", daemon::printable(why.text()));
    return 1;
}

std::string name_of_this_host() {
    std::array<char, 256> name = {};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

// Each user can read the arguments of a process, and setup may run for hours.
void erase_secrets(std::span<char*> arguments) {
    for (char* const each : arguments) {
        if (!settings::mask_command(each).secrets.empty()) {
            std::fill_n(each, std::strlen(each), '*');
        }
    }
}

// --- versions ---

struct apply_arguments {
    std::vector<std::uint64_t> versions;
    daemon::apply_here_options here;
    bool as_json = false;
};

void add_versions(CLI::App& program, apply_arguments& into) {
    CLI::App* const versions =
        program.add_subcommand("versions", "lists or compares the applied versions of these files");
    versions->add_flag("--json", into.as_json, "for programs");
    versions->add_option("VERSION", into.versions, "shows the change of one, or compares two")
        ->check(daemon::check_version_number)
        ->expected(0, 2);
    CLI::App* const here = program.add_subcommand("apply-here", "for lockstepd")->group("");
    here->add_option("ACTION", into.here.action)
        ->check(CLI::IsMember({"check", "store", "load", "install", "adjust", "complete",
                               "reconnect", "finish", "compare", "lint", "task", "supervise"}))
        ->required();
    here->add_option("--drbd-conf", into.here.files.drbd);
    here->add_option("--settings", into.here.files.lockstep);
    here->add_option("--state-directory", into.here.files.state_directory);
    here->add_option("--drbdadm", into.here.drbdadm);
}

// lockstepd passes the message of apply-here on, so it has no prefix.
int run_apply(const CLI::App& program, const apply_arguments& given) {
    if (program.got_subcommand("apply-here")) {
        const result<> done = daemon::apply_here(given.here);
        fmt::print(stderr, "{}", done ? "" : done.error().text() + "\n");
        return done ? 0 : 1;
    }
    const result<> done = daemon::show_versions(given.versions, given.as_json);
    std::fflush(stdout);
    return done ? 0 : complain(done.error());
}

// --- certificates ---

void add_certificates(CLI::App& program, setup::certificate_order& into) {
    CLI::App* const made =
        program.add_subcommand("certificates", "creates a CA and the TLS certificates of nodes");
    made->add_option("NODE", into.nodes, "names as in drbd.conf")->required();
    made->add_option("--directory", into.directory, "for the CA and the nodes' files")
        ->capture_default_str();
    made->add_option("--days", into.days, "validity of the nodes' certificates")
        ->check(CLI::Range(1, tls::authority_days))
        ->capture_default_str();
}

int run_certificates(const setup::certificate_order& order) {
    if (const result<> done = setup::create_certificates(order); !done) {
        return complain(done.error());
    }
    fmt::print("The CA is in {}; keep a copy in a safe place. Install the certificates:\n",
               order.directory);
    for (const std::string& each : order.nodes) {
        fmt::print("{}\n", setup::shell_line(
                               setup::install_command(order.directory, each, name_of_this_host())));
    }
    return 0;
}

// --- rehearse ---

void add_rehearse(CLI::App& program, daemon::rehearse_options& into) {
    CLI::App* const made = program.add_subcommand(
        "rehearse", "tries the start of a service on a private copy of a standby");
    made->add_option("RESOURCE", into.resource, "its name")->required();
    made->add_option("--node", into.node, "the standby; by default this node, or the first one");
    made->add_option("--check", into.check, "a shell command that must succeed in the copy");
    made->add_flag("--last", into.shows_last, "only shows the last report")->excludes("--check");
    made->add_flag("--json", into.as_json, "for programs");
}

// --- doctor ---

struct doctor_options {
    std::string host = name_of_this_host();
    daemon::setup_files files;
    bool as_json = false;
};

void add_doctor(CLI::App& program, doctor_options& into) {
    CLI::App* const made = program.add_subcommand("doctor", "checks the configuration");
    made->add_flag("--json", into.as_json, "for programs");
    made->add_option("--node", into.host, "checks the files for the node with this name");
    made->add_option("--drbd-conf", into.files.drbd, "drbd.conf")->capture_default_str();
    made->add_option("--corosync-conf", into.files.corosync, "corosync.conf")
        ->capture_default_str();
    made->add_option("--settings", into.files.lockstep, "lockstep.conf")->capture_default_str();
    made->add_option("--state-directory", into.files.state_directory, "of lockstepd")
        ->capture_default_str();
}

// This is no finding: the exit code and the counts are about the configuration.
void print_cluster_health() {
    drbdmon::cluster_watch watch;
    watch.ask();
    const status::daemon_answer said = watch.answer();
    if (said.status &&
        (!said.status->faults.empty() ||
         std::ranges::any_of(status::verdicts_of(said, {}, {}), [](const auto& each) {
             return each.second.after_loss == status::takeover::not_promised;
         }))) {
        fmt::print("The running cluster is not healthy: see lockstep status.\n");
    }
}

// Only a running lockstepd shows, by its claims, which addresses are new.
void probe_new_addresses(const doctor::setup& all, doctor::findings& into) {
    if (all.addresses.empty() || all.host != name_of_this_host()) {
        return;
    }
    drbdmon::cluster_watch watch;
    watch.ask();
    if (watch.answer().status) {
        for (const auto& [address, why] : daemon::survey_addresses(all).answered) {
            into.error(why.where, why.what, why.remedy);
        }
    }
}

int run_doctor(const doctor_options& how) {
    doctor::findings found;
    const doctor::setup all = daemon::read_setup(how.host, how.files, found);
    doctor::examine(all, found);
    probe_new_addresses(all, found);
    // Only a running cluster can compare its nodes, and only about its own files.
    if (how.files.lockstep == daemon::setup_files().lockstep && !all.mounts.empty()) {
        for (const error& each : daemon::differing_owners(
                 daemon::run_on_all_nodes({"owners"}).value_or(daemon::task_outcomes{}))) {
            found.error(each.where, each.what, each.remedy);
        }
    }
    if (how.files.lockstep == daemon::setup_files().lockstep) {
        for (const error& each : daemon::warnings_of_recipes()) {
            found.warning(each.where, each.what, each.remedy);
        }
    }
    if (!how.as_json) {
        print_cluster_health();
    }
    fmt::print("{}", how.as_json ? doctor::json_of(all, found)
                                 : daemon::printable(doctor::text_of(all, found)));
    return doctor::exit_code_of(found);
}

// --- from-cman ---

struct conversion_options {
    std::string file = fencing::cluster_conf_file;
    std::string directory = ".";
};

void add_conversion(CLI::App& program, conversion_options& into) {
    CLI::App* const made = program.add_subcommand(
        "from-cman", "converts a cluster.conf to corosync.conf and crm commands");
    made->add_option("FILE", into.file, "cluster.conf")->capture_default_str();
    made->add_option("--to", into.directory, "directory for corosync.conf and cluster.crm")
        ->capture_default_str();
}

// What is there already is somebody's work.
result<> write_new(const std::string& file, const std::string& text) {
    if (std::error_code code; std::filesystem::exists(file, code)) {
        return fail("it is there already", file, "name another directory with --to");
    }
    std::ofstream to(file);
    to << text;
    to.close();
    return to ? result<>() : fail_errno(errno, "can't be written", file);
}

result<cman::conversion> convert(const conversion_options& how) {
    auto made = read_file_unchanged(how.file).and_then([&](const std::string& text) {
        return cman::convert(text, how.file, daemon::pacemaker_of_this_node());
    });
    if (!made) {
        return made;
    }
    const auto written = write_new(how.directory + "/corosync.conf", made->corosync).and_then([&] {
        ::umask(077); // it has the passwords of the fencing devices
        return write_new(how.directory + "/cluster.crm", made->crm);
    });
    return written ? std::move(made) : result<cman::conversion>(tl::unexpected(written.error()));
}

int run_conversion(const conversion_options& how) {
    const auto made = convert(how);
    if (!made) {
        return complain(made.error());
    }
    fmt::print("{0}/corosync.conf is for /etc/corosync of all nodes; when they run:\n"
               "  crm configure load update {0}/cluster.crm\n"
               "  lockstep doctor\n",
               how.directory);
    for (const std::string& each : made->notes) {
        fmt::print("see to it: {}\n", each);
    }
    if (!made->pointless.empty()) {
        fmt::print("not needed any more: {}\n", fmt::join(made->pointless, ", "));
    }
    return 0;
}

} // namespace

int main(int argc, char** argv) {
    daemon::chosen_command chosen;
    std::string report_file;
    doctor_options examined;
    conversion_options converted;
    setup::certificate_order ordered;
    apply_arguments applied;
    daemon::rehearse_options rehearsed;
    CLI::App program("lockstep-setup: the set-up of a cluster", "lockstep");
    program.set_version_flag("--version", LOCKSTEP_VERSION);
    program.require_subcommand(1);
    daemon::add_changing_commands(program, name_of_this_host(), chosen);
    program.add_subcommand("report", "writes an archive for a bug report")
        ->callback([&] { chosen = [&report_file] { return daemon::write_report(report_file); }; })
        ->add_option("FILE", report_file, "by default lockstep-report-TIME.tar.gz");
    program.add_subcommand("freeze", "for lockstep snapshot")
        ->group("")
        ->callback([&] {
            chosen = [&rehearsed] { return daemon::freeze_until_end_of_input(rehearsed.resource); };
        })
        ->add_option("RESOURCE", rehearsed.resource)
        ->required();
    add_rehearse(program, rehearsed);
    add_versions(program, applied);
    add_certificates(program, ordered);
    add_doctor(program, examined);
    add_conversion(program, converted);
    CLI11_PARSE(program, argc, argv);
    erase_secrets({argv, argv + argc});
    if (chosen) {
        const result<> done = chosen();
        std::fflush(stdout);
        return done ? 0 : complain(done.error());
    }
    if (program.got_subcommand("apply-here") || program.got_subcommand("versions")) {
        return run_apply(program, applied);
    }
    if (program.got_subcommand("rehearse")) {
        return daemon::rehearse(rehearsed);
    }
    if (program.got_subcommand("certificates")) {
        return run_certificates(ordered);
    }
    return program.got_subcommand("doctor") ? run_doctor(examined) : run_conversion(converted);
}
