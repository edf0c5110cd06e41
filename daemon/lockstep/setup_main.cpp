// lockstep-setup: what `lockstep setup`, `certificates`, `doctor` and `from-cman` do. A program of
// its own, for what it reads needs libraries that the engines' handlers should not wait for.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <sys/stat.h>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/drbdmon/cluster_watch.hpp"
#include "agent/status/verdict.hpp"
#include "daemon/cman/conversion.hpp"
#include "daemon/doctor/checks.hpp"
#include "daemon/doctor/report.hpp"
#include "daemon/fencing/settings.hpp"
#include "daemon/lockstep/setup_command.hpp"
#include "daemon/lockstep/this_pacemaker.hpp"
#include "daemon/lockstep/this_setup.hpp"
#include "daemon/setup/certificates.hpp"
#include "daemon/setup/interview.hpp"
#include "kernel/base/text_file.hpp"
#include "kernel/tls/authority.hpp"

namespace {

using namespace lockstep;

int complain(const error& why) {
    fmt::print(stderr, "lockstep: {}\n", why.text());
    return 1;
}

std::string name_of_this_host() {
    std::array<char, 256> name = {};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

void add_setup(CLI::App& program, daemon::setup_options& into) {
    CLI::App* const made = program.add_subcommand(
        "setup", "sets up a pair, with or without a voter, or three replicas");
    for (const setup::question& each : setup::questions_for(into.given)) {
        made->add_option(each.option, *each.answer, each.text);
    }
    made->add_flag("--yes", into.yes, "Asks no questions and uses the defaults");
    made->add_flag("--dry-run", into.dry_run, "Shows the plan, and ends");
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

int run_doctor(const doctor_options& how) {
    doctor::findings found;
    const doctor::setup all = daemon::read_setup(how.host, how.files, found);
    doctor::examine(all, found);
    if (!how.as_json) {
        print_cluster_health();
    }
    fmt::print("{}", how.as_json ? doctor::json_of(all, found) : doctor::text_of(all, found));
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
    daemon::setup_options wanted;
    doctor_options examined;
    conversion_options converted;
    setup::certificate_order ordered;
    CLI::App program("lockstep-setup: the set-up of a cluster", "lockstep");
    program.set_version_flag("--version", LOCKSTEP_VERSION);
    program.require_subcommand(1);
    add_setup(program, wanted);
    add_certificates(program, ordered);
    add_doctor(program, examined);
    add_conversion(program, converted);
    CLI11_PARSE(program, argc, argv);
    if (program.got_subcommand("setup")) {
        const result<> done = daemon::set_up(wanted, name_of_this_host());
        return done ? 0 : complain(done.error());
    }
    if (program.got_subcommand("certificates")) {
        return run_certificates(ordered);
    }
    return program.got_subcommand("doctor") ? run_doctor(examined) : run_conversion(converted);
}
