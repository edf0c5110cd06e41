// lockstep-fence-handler: the handlers that drbd.conf names where Pacemaker or cman decides, each
// by its old name, which is a link to this program:
//
//   crm-fence-peer.sh, crm-fence-peer.9.sh        a constraint keeps the peer from being promoted
//   crm-unfence-peer.sh, crm-unfence-peer.9.sh    and is removed
//   stonith_admin-fence-peer.sh                   the peer is turned off by Pacemaker
//   rhcs_fence                                    or by lockstepd, as cman's fenced did it
//   outdate-peer.sh                               its disk is outdated over ssh
//   tnf-drbd-fence.py EVENT RESOURCE              Pacemaker turns it off by itself, or nobody does
//
// lockstepd calls it by its own name, `lockstep-fence-handler follow`, for Pacemaker to know what
// the daemons do.
//
// Where lockstepd keeps a record of the resource, nobody but the majority decides: all of them ask
// it. Without that record it is the cluster manager who decides, and there is nothing to be said of
// a disk that is lost while both nodes are there (DRBD_FENCE_REASON): the device goes on as DRBD.
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <syslog.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <iostream>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "agent/daemon_client/client.hpp"
#include "daemon/cluster/store/state_directory.hpp"
#include "daemon/handlers/reset.hpp"
#include "daemon/pacemaker/fence_handlers/awaited_fencing.hpp"
#include "daemon/pacemaker/fence_handlers/remote_outdate.hpp"
#include "daemon/pacemaker/fence_handlers/this_cluster.hpp"
#include "daemon/pacemaker/fence_handlers/wishes.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/text_file.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::fence_handlers;

constexpr std::array<std::pair<std::string_view, int>, 20> facilities = {
    {{"auth", LOG_AUTH},     {"authpriv", LOG_AUTHPRIV}, {"cron", LOG_CRON},
     {"daemon", LOG_DAEMON}, {"ftp", LOG_FTP},           {"kern", LOG_KERN},
     {"lpr", LOG_LPR},       {"mail", LOG_MAIL},         {"news", LOG_NEWS},
     {"syslog", LOG_SYSLOG}, {"user", LOG_USER},         {"uucp", LOG_UUCP},
     {"local0", LOG_LOCAL0}, {"local1", LOG_LOCAL1},     {"local2", LOG_LOCAL2},
     {"local3", LOG_LOCAL3}, {"local4", LOG_LOCAL4},     {"local5", LOG_LOCAL5},
     {"local6", LOG_LOCAL6}, {"local7", LOG_LOCAL7}}};

std::string variable(const char* name) {
    const char* const found = std::getenv(name);
    return found != nullptr ? found : "";
}

std::string host_name() {
    std::array<char, 256> name = {};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

struct options {
    constraint_settings constraint;
    std::uint32_t timeout = 90;
    std::uint32_t dc_timeout = 20;
    std::uint32_t hiccup = 0;
    bool suicide = false;
    std::string facility = "local5";
    bool lock_required = false;
    std::uint32_t lock_timeout = 120;
    std::string lock_directory = "/run/drbd/lock";
    std::string lock_file;
    std::string state_directory = "/var/lib/lockstepd";
};

// One at a time on this node; those on other nodes are kept apart by Pacemaker's configuration.
class handler_lock {
public:
    bool take(const options& how, const std::string& resource) {
        std::string path = how.lock_file.empty() ? "fence." + resource : how.lock_file;
        if (path == "NONE") {
            return true;
        }
        std::replace(path.begin(), path.end(), '/', how.lock_file.empty() ? '_' : '/');
        if (!path.starts_with('/')) {
            path = how.lock_directory + "/" + path;
        }
        std::error_code code;
        std::filesystem::create_directories(std::filesystem::path(path).parent_path(), code);
        held_ = owned_fd(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
        const auto limit =
            std::chrono::steady_clock::now() + std::chrono::seconds(how.lock_timeout);
        while (held_.valid() && ::flock(held_.get(), LOCK_EX | LOCK_NB) != 0) {
            if (errno != EWOULDBLOCK || std::chrono::steady_clock::now() >= limit) {
                return false;
            }
            std::this_thread::sleep_for(std::chrono::milliseconds(50));
        }
        return held_.valid();
    }

private:
    owned_fd held_;
};

class handler_program {
public:
    handler_program(options given, std::vector<std::string> words)
        : options_(std::move(given)), words_(std::move(words)),
          resource_(options_.constraint.resource), cluster_(resource_, variable("DRBD_MINOR")) {}

    int run(std::string_view name) {
        const bool back = name == "crm-unfence-peer";
        if (is_recorded()) {
            return ask_lockstepd(back ? "unfence-peer" : "fence-peer");
        }
        const std::string reason = variable("DRBD_FENCE_REASON");
        if (reason.ends_with("-disk") || reason == "write-refused") {
            return static_cast<int>(answer::inconsistent);
        }
        if (name == "outdate-peer") {
            return outdate();
        }
        if (name == "stonith_admin-fence-peer") {
            return static_cast<int>(
                shoot_peers(peers(), options_.constraint.timeout, cluster_, cluster_));
        }
        if (name == "rhcs_fence") {
            return fence_by_lockstepd();
        }
        if (name == "tnf-drbd-fence") {
            return await_fencing(options_.constraint.host_name, variable("DRBD_PEER"),
                                 options_.constraint.dc_timeout, cluster_);
        }
        handler_lock lock;
        if (!lock.take(options_, resource_)) {
            cluster_.say(true, "another handler is running for this resource");
            if (options_.lock_required) {
                return static_cast<int>(answer::broken);
            }
        }
        return back ? fencing().unfence() : fence();
    }

private:
    constraint_fencing fencing() { return {options_.constraint, variable, cluster_}; }

    std::string peers() const {
        const std::string all = variable("DRBD_PEERS");
        return all.empty() ? variable("DRBD_PEER") : all;
    }

    // Also while the daemon is away: frozen I/O then waits for it.
    bool is_recorded() {
        const auto state = daemon::state_directory::look_into(options_.state_directory);
        if (!state) {
            cluster_.say(true, state.error().text());
            return true; // nobody knows, and lockstepd says the same
        }
        if (!*state) {
            return false;
        }
        const auto found = (*state)->resources.find(resource_);
        return found != (*state)->resources.end() && !found->second.removed;
    }

    int ask_lockstepd(const char* what) {
        ::execlp("lockstep", "lockstep", what, resource_.c_str(), nullptr);
        cluster_.say(true, fail_errno(errno, "can't be run", "lockstep").value().text());
        return static_cast<int>(answer::broken);
    }

    int fence() {
        const answer given = fencing().fence();
        if (given == answer::broken && options_.suicide && cluster_.look_at_disks().primary) {
            give_this_node_up();
        }
        return static_cast<int>(given);
    }

    // The other one goes on: what this Primary has frozen must not be written any more.
    void give_this_node_up() {
        const auto told = cluster_.terminate_this_node(options_.constraint.host_name);
        const auto patience = std::chrono::seconds(told ? 300 : 20);
        const std::string why =
            fmt::format("this node gives way: {}, and in {} s it resets itself "
                        "(kill {} to prevent that)",
                        told ? "Pacemaker is to turn it off" : "Pacemaker can't turn it off",
                        patience.count(), ::getpid());
        cluster_.say(true, why);
        cluster_.tell_everybody(why);
        cluster_.wait(patience);
        cluster_.say(true, handlers::reset_this_node(handlers::reset_kind::boot_again).text());
    }

    int outdate() {
        const auto addresses = peer_addresses(words_, options_.constraint.host_name);
        if (!addresses) {
            cluster_.say(true, addresses.error().text());
            fmt::print(stderr, "{}\n", addresses.error().text());
            return 10;
        }
        constexpr std::chrono::seconds limit{6};
        return static_cast<int>(outdate_over_ssh(*addresses, resource_, limit));
    }

    // By the devices of lockstep.conf or cluster.conf.
    int fence_by_lockstepd() {
        constexpr std::chrono::minutes limit{10};
        const auto give_up = [&](const std::string& why) {
            cluster_.say(true, "nobody is fenced: " + why);
            return static_cast<int>(answer::broken);
        };
        if (!cluster_.look_at_disks().up_to_date) {
            return give_up("not all disks of this node are UpToDate");
        }
        const std::string peer = variable("DRBD_PEER").empty() ? peers() : variable("DRBD_PEER");
        if (peer.empty()) {
            return give_up("DRBD_PEERS names no peer");
        }
        daemon::request what;
        what.what = daemon::verb::fence;
        what.resource = resource_;
        what.node = peer;
        const auto said = daemon::ask(what, limit);
        if (!said) {
            return give_up(said.error().text());
        }
        return said->code == 0 ? static_cast<int>(answer::off) : give_up(said->text);
    }

    const options options_;
    const std::vector<std::string> words_;
    const std::string resource_;
    this_cluster cluster_;
};

void add_options(CLI::App& program, options& into) {
    constraint_settings& constraint = into.constraint;
    program.option_defaults()->multi_option_policy(CLI::MultiOptionPolicy::TakeLast);
    program.add_option("-r,--resource", constraint.resource, "of drbd.conf")
        ->envname("DRBD_RESOURCE");
    program.add_option("-i,--master-id", constraint.clone, "Pacemaker's clone that runs it");
    program.add_option("-l,--role", constraint.role, "that the constraint forbids: Master");
    program
        .add_option("-a,--fencing-attribute", constraint.attribute,
                    "node attribute that the constraint compares")
        ->capture_default_str();
    program.add_option("-p,--id-prefix", constraint.id_prefix, "prefix of the constraint's id")
        ->capture_default_str();
    program
        .add_option("-t,--timeout", into.timeout,
                    "seconds to wait until a lost peer is turned off, or known as lost")
        ->capture_default_str();
    program
        .add_option("-d,--dc-timeout", into.dc_timeout,
                    "seconds to try to read and change Pacemaker's configuration")
        ->capture_default_str();
    program
        .add_option("--network-hickup,--net-hickup", into.hiccup,
                    "seconds for the link to come back, if the peer is there")
        ->capture_default_str();
    program.add_flag("--quiet", constraint.quiet, "log nothing if there is nothing to do");
    program.add_flag("--unfence-only-if-owner-match", constraint.only_own,
                     "a constraint against this node stays");
    program.add_flag("--CTS-mode", constraint.pretend_unseen,
                     "a node that was never seen counts as reachable");
    program.add_flag("--unreachable-peer-is-outdated", constraint.unreachable_is_outdated,
                     "assume that an unreachable peer is outdated; from a terminal only");
    program.add_flag("--suicide-on-failure-if-primary", into.suicide,
                     "a Primary that can't fence is reset");
    program.add_option("--logfacility", into.facility, "of syslog")->capture_default_str();
    program.add_flag("--flock-required", into.lock_required,
                     "fail if another handler does not end in time");
    program.add_option("--flock-timeout", into.lock_timeout, "seconds to wait for it")
        ->capture_default_str();
    program.add_option("--lock-dir", into.lock_directory, "directory of the lock file")
        ->capture_default_str();
    program.add_option("--lock-file", into.lock_file, "name of the lock file, or NONE");
    program.add_option("--state-directory", into.state_directory, "of lockstepd")
        ->capture_default_str();
    program.allow_extras();
}

// For lockstepd: what it wants is on the standard input.
int follow(const options& how) {
    const auto wishes = read_text(fileno(stdin), "standard input").and_then(parse_wishes);
    if (!wishes) {
        fmt::print(stderr, "{}\n", wishes.error().text());
        return 1;
    }
    return fulfil(*wishes, how.constraint, [](const std::string& resource) {
        return std::make_unique<this_cluster>(resource, "");
    });
}

void open_log(const std::string& name, const std::string& facility) {
    const auto* const known =
        std::find_if(facilities.begin(), facilities.end(),
                     [&](const auto& each) { return each.first == facility; });
    ::openlog(name.c_str(), LOG_PID, known != facilities.end() ? known->second : LOG_LOCAL5);
    if (known == facilities.end()) {
        ::syslog(LOG_WARNING, "no log facility: %s", facility.c_str());
    }
}

// Of "/usr/lib/drbd/crm-fence-peer.9.sh" "crm-fence-peer".
std::string handler_called(std::string path) {
    path.erase(0, path.rfind('/') + 1);
    for (const std::string_view ending : {".sh", ".9", ".py"}) {
        if (path.ends_with(ending)) {
            path.erase(path.size() - ending.size());
        }
    }
    return path;
}

bool is_handler(std::string_view name) {
    constexpr std::array<std::string_view, 7> all = {
        "crm-fence-peer", "crm-unfence-peer", "stonith_admin-fence-peer",
        "rhcs_fence",     "outdate-peer",     "tnf-drbd-fence",
        "follow"};
    return std::find(all.begin(), all.end(), name) != all.end();
}

int run_program(int argc, char** argv) {
    std::string name = handler_called(argv[0]);
    if (!is_handler(name) && argc > 1 && is_handler(argv[1])) {
        name = argv[1];
        ++argv;
        --argc;
    }
    options given;
    CLI::App program("lockstep-fence-handler: the handlers of drbd.conf where Pacemaker or cman "
                     "decides",
                     name);
    add_options(program, given);
    program.set_version_flag("--version", LOCKSTEP_VERSION);
    try {
        program.parse(argc, argv);
    } catch (const CLI::ParseError& wrong) {
        // The codes of fence-peer mean something.
        return program.exit(wrong) == 0 ? 0 : static_cast<int>(answer::broken);
    }
    if (!is_handler(name)) {
        fmt::print(stderr, "{}: this program name is not that of a handler\n", name);
        return 1;
    }
    std::signal(SIGPIPE, SIG_IGN);
    given.constraint.host_name = host_name();
    given.constraint.timeout = std::chrono::seconds(given.timeout);
    given.constraint.dc_timeout = std::chrono::seconds(given.dc_timeout);
    given.constraint.network_hiccup = std::chrono::seconds(given.hiccup);
    // Nobody is to write it into drbd.conf.
    given.constraint.unreachable_is_outdated &= ::isatty(STDIN_FILENO) != 0;
    open_log(name, given.facility);
    if (name == "follow") {
        given.constraint.quiet = true;
        return follow(given);
    }
    std::vector<std::string> rest = program.remaining();
    // In place of drbdadm, called by DRBD itself, it hears of all events.
    if (name == "tnf-drbd-fence" && !rest.empty()) {
        if (rest.front() != "fence-peer") {
            return 0;
        }
        if (rest.size() > 1) {
            given.constraint.resource = rest[1];
        }
    }
    if (given.constraint.resource.empty()) {
        fmt::print(stderr, "{}: DRBD_RESOURCE is not set: drbdadm does that\n", name);
        return 1;
    }
    for (const std::string& each : rest) {
        if (each.starts_with('-')) {
            ::syslog(LOG_WARNING, "ignored: %s", each.c_str());
        }
    }
    return handler_program(std::move(given), std::move(rest)).run(name);
}

} // namespace

int main(int argc, char** argv) {
    try {
        return run_program(argc, argv);
    } catch (const std::exception& wrong) {
        ::syslog(LOG_ERR, "%s", wrong.what());
        return static_cast<int>(answer::broken);
    }
}
