#include "daemon/cli/lockstep/drain_command.hpp"

#include <algorithm>
#include <cstdio>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/daemon_client/client.hpp"
#include "agent/status/cluster_status.hpp"
#include "agent/status/departure.hpp"
#include "agent/status/verdict.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep/move_commands.hpp"
#include "kernel/base/program.hpp"

namespace lockstep::daemon {

namespace {

using status::cluster_status;

// A node that has just started needs a moment for its probes, and for the quorum device.
constexpr std::chrono::seconds verdict_awaited_for{60};
constexpr std::chrono::seconds votes_awaited_for{5};

std::map<std::string, status::verdict> verdicts_in(const cluster_status& cluster) {
    return status::verdicts_of({cluster}, {}, {});
}

class node_drain {
public:
    explicit node_drain(const drain_options& how) : how_(how) {}

    result<> run() {
        return prepare()
            .and_then([this] { return check_majority(); })
            .and_then([this] { return move_services(); })
            .and_then([this] {
                return work().map_error([this](error why) {
                    why.remedy += fmt::format("{1}{0} stays on standby: repeat the command, or run "
                                              "lockstep online {0}",
                                              node_, why.remedy.empty() ? "" : ". ");
                    return why;
                });
            })
            .and_then(
                [this] { return how_.reboots && is_this_node_ ? result<>{} : await_verdicts(); });
    }

private:
    result<std::string> order(verb what) const {
        request made;
        made.what = what;
        made.node = what == verb::status || what == verb::leave_for_reboot ? "" : node_;
        return ask(made, how_.limit).and_then([](answer said) -> result<std::string> {
            return said.code == 0 ? result<std::string>(std::move(said.text)) : fail(said.text);
        });
    }

    result<cluster_status> cluster() const {
        return order(verb::status).and_then(status::parse_cluster_status);
    }

    bool is_online(const cluster_status& all) const {
        return std::ranges::any_of(all.voters, [this](const cluster_status::voter& each) {
            return each.name == node_ && each.here;
        });
    }

    void say(const std::string& line) {
        if (std::exchange(told_, line) != line) {
            fmt::print("{}\n", line);
            std::fflush(stdout);
        }
    }

    result<> prepare() {
        return cluster().and_then([this](const cluster_status& all) -> result<> {
            node_ = how_.node.empty() ? all.self : how_.node;
            is_this_node_ = node_ == all.self;
            const auto voter = std::ranges::find(all.voters, node_, &cluster_status::voter::name);
            if (voter == all.voters.end() || !voter->here) {
                return fail(node_ + " is not an online voting node", {}, "see lockstep status");
            }
            if (!is_this_node_ && !how_.command.empty()) {
                return fail(fmt::format("--run would run the command on {}, which may get the "
                                        "services of {}",
                                        all.self, node_),
                            {}, fmt::format("run lockstep drain --run on {}", node_));
            }
            verdicts_before_ = verdicts_in(all);
            if (const std::string cost = status::quorum_cost_of_departure(all, node_);
                !cost.empty() && !how_.is_forced) {
                return fail(cost, {}, "bring the distant copy back first, or add --force");
            }
            for (const cluster_status::resource& each : all.resources) {
                const auto there =
                    std::ranges::find(each.replicas, node_, &cluster_status::replica::node);
                if (there != each.replicas.end() && each.promotion == "pacemaker") {
                    return fail("Pacemaker manages resource " + each.name, {},
                                "use " + status::installed_pacemaker_commands().standby(node_));
                }
                if (there != each.replicas.end() && there->is_running) {
                    replicas_.emplace_back(each.name,
                                           there->is_up_to_date || there->resync_percent);
                }
            }
            return {};
        });
    }

    // Two nodes without a third vote can be drained in no other way than by force.
    result<> check_majority() const {
        for (const auto end = std::chrono::steady_clock::now() + votes_awaited_for;;
             std::this_thread::sleep_for(std::chrono::milliseconds(250))) {
            result<> kept = cluster().and_then([this](const cluster_status& all) {
                return how_.is_forced && all.voters.size() <= 2
                           ? result<>{}
                           : status::check_majority_without(all, node_);
            });
            if (kept || std::chrono::steady_clock::now() > end) {
                return kept;
            }
        }
    }

    result<> move_services() {
        request standby;
        standby.what = verb::node_standby;
        standby.node = node_;
        return await_second_copies(standby, std::nullopt)
            .and_then([this] { return cluster(); })
            .and_then([&](const cluster_status& before) {
                return plan_moves(standby, before, refused_stops::all, how_.limit);
            })
            .and_then([this](const planned_moves& planned) {
                say(fmt::format("Moving the services away from {}.", node_));
                return order(verb::node_standby).and_then([&](const std::string&) {
                    return await_arrivals_or_return(node_, planned.arrivals, std::nullopt);
                });
            });
    }

    result<> work() {
        if (!how_.command.empty()) {
            if (auto kept = check_majority(); !kept) {
                return kept;
            }
            say(fmt::format("Running on {}: {}", node_, how_.command));
            const auto child = start_program({.words = {"/bin/sh", "-c", how_.command}});
            if (!child || wait_for_program(*child) != 0) {
                return fail(child ? "the command has failed" : child.error().text());
            }
        }
        if (how_.reboots) {
            // The command may have stopped corosync-qdevice, or restarted the daemon.
            await([](const cluster_status& all) {
                return std::string(all.majority ? "" : "a majority");
            });
            if (auto kept = check_majority(); !kept) {
                return kept;
            }
        }
        if (how_.reboots && is_this_node_) {
            return reboot_this_node();
        }
        if (how_.reboots) {
            say(fmt::format("Rebooting {}.", node_));
            if (const auto ordered = order(verb::reboot); !ordered) {
                return tl::unexpected(ordered.error());
            }
            await([this](const cluster_status& all) {
                return is_online(all) ? node_ + " to go down" : "";
            });
        }
        await([this](const cluster_status& all) { return missing_replicas(all); });
        return order(verb::node_online).map([](const std::string&) {});
    }

    result<> reboot_this_node() {
        say("Rebooting this node. It resyncs and ends its standby by itself; lockstep drain "
            "without options waits for that.");
        return order(verb::leave_for_reboot).and_then([](const std::string&) -> result<> {
            const auto child = start_program({.words = {"systemctl", "reboot"}});
            return child && wait_for_program(*child) == 0 ? result<>{}
                                                          : fail("systemctl reboot has failed");
        });
    }

    // The command may restart this node's daemon, so a missing answer is waited for too.
    void await(const auto& awaited_in) {
        for (;; std::this_thread::sleep_for(std::chrono::milliseconds(250))) {
            const std::string awaited =
                cluster().map(awaited_in).value_or("lockstepd on this node");
            if (awaited.empty()) {
                return;
            }
            say(fmt::format("Waiting for {}.", awaited));
        }
    }

    // A line for each resource whose verdict is worse than before.
    std::string losses_in(const cluster_status& all) const {
        std::string lines;
        for (const auto& [name, now] : verdicts_in(all)) {
            const auto before = verdicts_before_.find(name);
            if (before != verdicts_before_.end() &&
                (now.after_loss < before->second.after_loss ||
                 (now.how == urgency::at_once && before->second.how != now.how))) {
                lines += fmt::format("\n  {}: {}", name, now.sentence);
            }
        }
        return lines;
    }

    result<> await_verdicts() {
        const auto began = std::chrono::steady_clock::now();
        for (;; std::this_thread::sleep_for(std::chrono::milliseconds(250))) {
            const auto all = cluster();
            const std::string losses = all ? losses_in(*all) : "\n  " + all.error().text();
            if (losses.empty()) {
                say(fmt::format("{} is a replica again, and may run services.", node_));
                warn_of_unprotected(*all);
                return {};
            }
            if (std::chrono::steady_clock::now() - began >
                std::min(verdict_awaited_for, how_.limit)) {
                return fail(fmt::format("{} is online again, but the cluster is less safe than "
                                        "before:{}",
                                        node_, losses),
                            {}, "correct that before you drain the next node");
            }
            say("Waiting for the verdicts to be as good as before.");
        }
    }

    static void warn_of_unprotected(const cluster_status& all) {
        for (const auto& [name, now] : verdicts_in(all)) {
            if (now.after_loss == status::takeover::not_promised && !now.problem.empty()) {
                fmt::print(stderr, "lockstep: warning: {}: {}\n", name,
                           printable_line(now.problem));
            }
        }
    }

    std::string missing_replicas(const cluster_status& all) const {
        if (!is_online(all)) {
            return node_ + " to come back";
        }
        for (const auto& [name, has_disk] : replicas_) {
            const auto* const resource = all.find(name);
            if (resource == nullptr) {
                continue;
            }
            const auto there =
                std::ranges::find(resource->replicas, node_, &cluster_status::replica::node);
            const bool is_there = there != resource->replicas.end();
            if (is_there && there->resync_percent) {
                return fmt::format("the resync of {} on {} ({} %)", name, node_,
                                   *there->resync_percent);
            }
            const bool has_peers = resource->replicas.size() > 1;
            if (!is_there || !there->is_running || (has_peers && !there->connected) ||
                (has_disk && !(resource->was_recorded ? there->current : there->is_up_to_date))) {
                return fmt::format("{} to be connected and in sync on {}", name, node_);
            }
        }
        return {};
    }

    const drain_options& how_;
    std::string node_;
    bool is_this_node_ = false;
    std::vector<std::pair<std::string, bool>> replicas_; // of that node, and whether it has a disk
    std::map<std::string, status::verdict> verdicts_before_;
    std::string told_;
};

} // namespace

result<> drain(const drain_options& how) {
    return node_drain(how).run();
}

} // namespace lockstep::daemon
