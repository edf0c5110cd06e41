#include "daemon/setup/commissioning.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <thread>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "daemon/outlook/cluster_status.hpp"
#include "daemon/process/run_to_end.hpp"

namespace lockstep::setup {

namespace {

constexpr std::chrono::milliseconds looks_again_after{500};

void tell(const std::string& line) {
    fmt::print("{}\n", line);
    std::fflush(stdout);
}

result<> write_out(const planned_file& file) {
    const std::string aside = file.path + example_suffix;
    if (file.how == planned_file::way::beside_example &&
        ::renameat2(AT_FDCWD, file.path.c_str(), AT_FDCWD, aside.c_str(), RENAME_NOREPLACE) != 0) {
        return fail_errno(errno, "can't be made", aside);
    }
    // lockstep.conf is the place for passwords.
    const bool appends = file.how == planned_file::way::append;
    const int to = ::open(file.path.c_str(),
                          O_WRONLY | O_CREAT | O_SYNC | O_CLOEXEC | (appends ? O_APPEND : O_EXCL),
                          appends ? 0600 : 0644);
    if (to < 0) {
        return fail_errno(errno, "can't be written", file.path);
    }
    const ssize_t written = ::write(to, file.text.data(), file.text.size());
    const int problem = written < 0 ? errno : ENOSPC;
    ::close(to);
    return written == static_cast<ssize_t>(file.text.size())
               ? result<>()
               : fail_errno(problem, "can't be written", file.path);
}

result<> run_all(const std::vector<command>& commands) {
    for (const command& words : commands) {
        const std::string typed = fmt::format("{}", fmt::join(words, " "));
        tell("+ " + typed);
        if (const auto done = daemon::run_to_end({words, {}, {}}); !done.good()) {
            return fail(done.output + done.end.text(), typed,
                        "correct that, and repeat the same lockstep setup to continue");
        }
    }
    return {};
}

std::string output_of(const command& words) {
    return daemon::run_to_end({words, {}, {}}).output;
}

void wait_for(const std::string& what, const auto& is_there) {
    tell("Waiting for " + what + ".");
    while (!is_there()) {
        std::this_thread::sleep_for(looks_again_after);
    }
}

daemon::cluster_status cluster_now() {
    return daemon::parse_cluster_status(output_of({"lockstep", "status", "--json"}))
        .value_or(daemon::cluster_status());
}

bool has_record(const daemon::cluster_status& cluster, const std::string& resource) {
    return std::any_of(cluster.resources.begin(), cluster.resources.end(),
                       [&](const auto& each) { return each.name == resource && each.recorded; });
}

std::vector<command> missing_records(const answers& wanted) {
    const daemon::cluster_status cluster = cluster_now();
    std::vector<command> all;
    for (const member& node : wanted.members()) {
        if (cluster.voters.empty() && node.name == cluster.self) {
            all.push_back({"lockstep", "init"});
        } else if (std::none_of(cluster.voters.begin(), cluster.voters.end(),
                                [&](const auto& each) { return each.name == node.name; })) {
            all.push_back({"lockstep", "add-node", node.name});
        }
    }
    if (!has_record(cluster, wanted.resource)) {
        all.push_back({"lockstep", "create", wanted.resource, "--in-sync", wanted.nodes[0].name});
    }
    return all;
}

bool has_given_up(const std::string& resource) {
    const std::string connection = output_of({"drbdadm", "cstate", resource});
    return connection.empty() || connection == "StandAlone\n";
}

result<> connection_lost(const std::string& resource) {
    return fail("it does not connect to its peer", resource, "the log says why: journalctl -e");
}

void report_tls_failure(const std::string& resource, std::string& reported) {
    const auto status = nlohmann::json::parse(
        output_of({"drbdsetup", "status", "--json", resource}), nullptr, false);
    const nlohmann::json::json_pointer warning("/0/connections/0/security-warning");
    if (status.contains(warning) && status[warning] != reported) {
        reported = status[warning];
        tell("  " + reported);
    }
}

// A first node that was installed anew meets a peer that has the data, and must not outrank it.
result<> begin_sync_of_new_pair(const answers& wanted, bool brings_data) {
    std::string disks;
    std::string tls_failure;
    wait_for(wanted.nodes[1].name, [&] {
        report_tls_failure(wanted.resource, tls_failure);
        disks = output_of({"drbdadm", "dstate", wanted.resource});
        return !disks.ends_with("/DUnknown\n") || has_given_up(wanted.resource);
    });
    if (has_given_up(wanted.resource)) {
        return connection_lost(wanted.resource);
    }
    const bool is_new = brings_data || disks == "Inconsistent/Inconsistent\n";
    std::vector<command> commands;
    if (wanted.failover == "lockstepd" && (is_new || disks.starts_with("UpToDate/"))) {
        commands = missing_records(wanted);
    }
    if (is_new) {
        commands.push_back({"drbdadm", "primary", "--force", wanted.resource});
    }
    return run_all(commands);
}

} // namespace

result<> carry_out(const plan& what) {
    if (result<> made = run_all(what.key_commands); !made) {
        return made;
    }
    for (const planned_file& each : what.files) {
        if (result<> written = write_out(each); !written) {
            return written;
        }
    }
    return run_all(what.commands);
}

result<> join_the_others(const plan& what, const answers& wanted, const std::string& host) {
    const bool by_daemons = wanted.failover == "lockstepd";
    if (by_daemons) {
        wait_for("corosync and lockstepd on all nodes",
                 [&] { return cluster_now().members >= wanted.members().size(); });
        if (result<> read = run_all({{"lockstep", "reload"}}); !read) {
            return read;
        }
    }
    if (host == wanted.nodes[0].name) {
        return begin_sync_of_new_pair(wanted, what.brings_data);
    }
    if (by_daemons) {
        wait_for(wanted.nodes[0].name, [&] { return has_record(cluster_now(), wanted.resource); });
    }
    return {};
}

result<> follow_sync(const std::string& resource) {
    std::string told;
    bool in_sync = false;
    wait_for("the first sync; it goes on after Ctrl-C", [&] {
        constexpr std::string_view key = " done:";
        const std::string status = output_of({"drbdsetup", "status", resource});
        if (const std::size_t at = status.find(key); at != std::string::npos) {
            const std::string percent =
                status.substr(at + key.size(), status.find('.', at) - at - key.size());
            if (percent != told) {
                tell("  " + percent + " %");
                told = percent;
            }
        }
        in_sync = output_of({"drbdadm", "dstate", resource}) == "UpToDate/UpToDate\n";
        return in_sync || has_given_up(resource);
    });
    if (!in_sync) {
        return connection_lost(resource);
    }
    tell("Both nodes are UpToDate.");
    return {};
}

} // namespace lockstep::setup
