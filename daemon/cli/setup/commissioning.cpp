#include "daemon/cli/setup/commissioning.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <map>
#include <sstream>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agent/status/cluster_status.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/base/process/shell.hpp"
#include "daemon/cli/setup/present_status.hpp"
#include "daemon/config/secrets.hpp"
#include "daemon/pacemaker/cib/cibadmin.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::setup {

namespace {

constexpr std::chrono::milliseconds looks_again_after{500};
constexpr std::chrono::minutes promoted_within{5};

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
    if (file.how != planned_file::way::append) {
        return replace_file(file.path, file.text, {.mode = 0644});
    }
    // lockstep.conf is the place for passwords.
    const std::string path = std::filesystem::weakly_canonical(file.path);
    return (std::filesystem::exists(path) ? read_file_unchanged(path) : std::string())
        .and_then([&](const std::string& old) { return replace_file(path, old + file.text); });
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

status::cluster_status cluster_now() {
    return present_status().value_or(status::cluster_status());
}

// Empty: all of `nodes` are there.
std::string missing_daemons(std::span<const member> nodes, const std::string& host) {
    const auto said = daemon::ask(daemon::request(), std::chrono::seconds(30));
    const auto status = nlohmann::json::parse(said ? said->text : "", nullptr, false);
    if (!status.contains("members") || status["members"].empty()) {
        return "corosync or lockstepd does not run on this node, " + host;
    }
    if (status["members"].size() >= nodes.size()) {
        return {};
    }
    std::map<std::string, unsigned> joined;
    std::istringstream lines(output_of({"corosync-quorumtool", "-l"}));
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line);
        unsigned id = 0;
        for (std::string word; (id != 0 || words >> id) && words >> word;) {
            joined[word] = id;
        }
    }
    std::vector<std::string> reasons;
    for (const member& each : nodes) {
        if (!joined.contains(each.name)) {
            reasons.push_back(fmt::format("corosync does not reach {}: run setup there, or compare "
                                          "corosync.conf, authkey and the firewall",
                                          each.name));
        } else if (std::count(status["members"].begin(), status["members"].end(),
                              joined[each.name]) == 0) {
            reasons.push_back("lockstepd does not run on " + each.name);
        }
    }
    return reasons.empty() ? "a daemon is joining" : fmt::format("{}", fmt::join(reasons, "\n  "));
}

bool has_record(const status::cluster_status& cluster, const std::string& resource) {
    return std::any_of(cluster.resources.begin(), cluster.resources.end(),
                       [&](const auto& each) { return each.name == resource && each.recorded; });
}

// Under Pacemaker, scripts for 0.3.0 run setup only on the nodes with a disk.
std::span<const member> needed_daemons(const answers& wanted) {
    return wanted.is_beside_lockstepd ? wanted.replicas() : wanted.members();
}

std::vector<command> missing_records(const answers& wanted) {
    const status::cluster_status cluster = cluster_now();
    std::vector<command> all;
    for (const member& node : wanted.members()) {
        if (cluster.voters.empty() && node.name == cluster.self) {
            all.push_back({"lockstep", "init"});
        } else if (std::none_of(cluster.voters.begin(), cluster.voters.end(),
                                [&](const auto& each) { return each.name == node.name; }) &&
                   (&node <= &needed_daemons(wanted).back() ||
                    cluster.members >= wanted.members().size())) {
            all.push_back({"lockstep", "add-node", node.name});
        }
    }
    if (!has_record(cluster, wanted.resource)) {
        all.push_back({"lockstep", "create", wanted.resource, "--in-sync", wanted.nodes[0].name});
    }
    return all;
}

result<> connection_lost(const std::string& resource) {
    return fail("it does not connect to its peer", resource, "the log says why: journalctl -e");
}

} // namespace

replica_states states_of(const std::string& resource) {
    using pointer = nlohmann::json::json_pointer;
    const auto status = nlohmann::json::parse(
        output_of({"drbdsetup", "status", "--json", resource}), nullptr, false);
    if (!status.contains(pointer("/0/connections/0"))) {
        return {{}, true, {}};
    }
    replica_states found;
    found.disks.push_back(status[0].value(pointer("/devices/0/disk-state"), "Diskless"));
    for (const auto& each : status[0]["connections"]) {
        // Until the handshake has ended, the peer may still be marked as Outdated.
        found.disks.push_back(
            each.value(pointer("/peer_devices/0/replication-state"), "Off") != "Off"
                ? each.value(pointer("/peer_devices/0/peer-disk-state"), "DUnknown")
                : "DUnknown");
        found.has_given_up |= each.value("connection-state", "") == "StandAlone";
        found.tls_failure = each.value("security-warning", found.tls_failure);
    }
    return found;
}

bool is_complete(const answers& wanted, const std::string& host) {
    const replica_states now =
        wanted.disk_of(host).empty() ? replica_states{} : states_of(wanted.resource);
    return !now.has_given_up && std::ranges::count(now.disks, "DUnknown") == 0 &&
           !now.are_all("Inconsistent") &&
           (!wanted.has_daemons() || (missing_daemons(needed_daemons(wanted), host).empty() &&
                                      missing_records(wanted).empty()));
}

static result<> run_shown(const daemon::program& what, const std::string& typed) {
    tell("+ " + typed);
    if (const auto done = daemon::run_to_end(what); !done.good()) {
        return fail(done.output + done.end.text(), typed,
                    "correct that, and repeat the same command to continue");
    }
    return {};
}

result<> run_all(const std::vector<command>& commands) {
    for (const command& words : commands) {
        if (auto done = run_shown({words, {}, {}}, fmt::format("{}", fmt::join(words, " ")));
            !done) {
            return done;
        }
    }
    return {};
}

result<> run_shell(const std::string& line) {
    return run_shown(daemon::shell_program(line), "sh -c " + settings::mask_command(line).text);
}

// A first node that was installed anew meets a peer that has the data, and must not outrank it.
static result<> begin_first_sync(const answers& wanted, bool brings_data) {
    replica_states now;
    wait_for(wanted.nodes[1].name + (wanted.is_mesh() ? " and " + wanted.nodes[2].name : ""), [&] {
        const replica_states before = std::exchange(now, states_of(wanted.resource));
        if (!now.tls_failure.empty() && now.tls_failure != before.tls_failure) {
            tell("  " + now.tls_failure);
        }
        return std::ranges::count(now.disks, "DUnknown") == 0 || now.has_given_up;
    });
    if (now.has_given_up) {
        return connection_lost(wanted.resource);
    }
    const bool is_new = brings_data || now.are_all("Inconsistent");
    std::vector<command> commands;
    if (wanted.has_daemons() && (is_new || now.disks.front() == "UpToDate")) {
        commands = missing_records(wanted);
    }
    if (is_new) {
        commands.push_back({"drbdadm", "primary", "--force", wanted.resource});
    }
    return run_all(commands);
}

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
    const bool by_daemons = wanted.has_daemons();
    if (by_daemons) {
        std::string told;
        auto voter_awaited_until = std::chrono::steady_clock::time_point::max();
        wait_for("corosync and lockstepd on all nodes", [&] {
            const auto now = std::chrono::steady_clock::now();
            const std::string missing = missing_daemons(wanted.members(), host);
            if (!missing.empty() && wanted.is_beside_lockstepd &&
                missing_daemons(needed_daemons(wanted), host).empty()) {
                voter_awaited_until = std::min(voter_awaited_until, now + std::chrono::minutes(1));
            }
            if (std::exchange(told, missing) != missing && !missing.empty()) {
                tell("  " + missing);
            }
            return missing.empty() || now >= voter_awaited_until;
        });
        if (result<> read = run_all({{"lockstep", "reload"}}); !read) {
            return read;
        }
    }
    if (host == wanted.nodes[0].name) {
        return begin_first_sync(wanted, what.brings_data);
    }
    if (by_daemons) {
        wait_for(wanted.nodes[0].name, [&] { return has_record(cluster_now(), wanted.resource); });
        const auto voters = cluster_now().voters;
        if (wanted.is_beside_lockstepd &&
            std::ranges::count(voters, host, &status::cluster_status::voter::name) == 0) {
            return run_all({{"lockstep", "add-node", host}});
        }
    }
    return {};
}

result<> hand_over_to_pacemaker(const answers& wanted, const std::string& host) {
    const bool is_first = host == wanted.nodes[0].name;
    if (is_first) {
        tell("+ cibadmin --modify, with " + pacemaker_file_of(wanted));
        if (result<> loaded = cib::load_definitions(pacemaker_text(wanted)); !loaded) {
            return loaded;
        }
    }
    const std::string clone = "ms_" + wanted.resource;
    const auto deadline = std::chrono::steady_clock::now() + promoted_within;
    bool runs = false;
    wait_for("Pacemaker to promote " + clone, [&] {
        const std::string places = output_of({"crm_resource", "--locate", "--resource", clone});
        runs = std::ranges::count(places, '\n') >= std::ssize(wanted.replicas()) &&
               (places.find(" Promoted") != std::string::npos ||
                places.find(" Master") != std::string::npos);
        return runs || (is_first && std::chrono::steady_clock::now() >= deadline);
    });
    return runs
               ? result<>()
               : fail("Pacemaker has not promoted it within five minutes", clone,
                      "crm_mon -1 and crm_verify -LV say why; then repeat the same lockstep setup");
}

result<> follow_sync(const std::string& resource) {
    std::string told;
    replica_states now;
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
        now = states_of(resource);
        return now.are_all("UpToDate") || now.has_given_up;
    });
    if (!now.are_all("UpToDate")) {
        return connection_lost(resource);
    }
    tell(now.disks.size() > 2 ? "All nodes are UpToDate." : "Both nodes are UpToDate.");
    return {};
}

} // namespace lockstep::setup
