#include "daemon/cli/lockstep/drain_command.hpp"

#include <algorithm>
#include <cstdio>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/daemon_client/client.hpp"
#include "agent/status/cluster_status.hpp"
#include "agent/status/departure.hpp"
#include "daemon/cli/lockstep/move_commands.hpp"
#include "kernel/base/program.hpp"

namespace lockstep::daemon {

namespace {

using status::cluster_status;

class node_drain {
public:
    explicit node_drain(const drain_options& how) : how_(how) {}

    result<> run() {
        return prepare().and_then([this] { return move_services(); }).and_then([this] {
            return work().map_error([this](error why) {
                why.remedy = fmt::format("{0} stays on standby: repeat the command, or run "
                                         "lockstep online {0}",
                                         node_);
                return why;
            });
        });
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
            if (voter->is_dispensable == cluster_status::voter::dispensable::no &&
                all.voters.size() > 2) {
                return fail(fmt::format("without {} no majority would be left", node_), {},
                            "start the offline nodes first");
            }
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

    // The daemon answers a standby when the node is free. The services may still be starting.
    result<> move_services() {
        request standby;
        standby.what = verb::node_standby;
        standby.node = node_;
        return await_second_copies(standby, std::nullopt)
            .and_then([this] { return cluster(); })
            .and_then([&](const cluster_status& before) -> result<> {
                for (const cluster_status::resource& each : before.resources) {
                    if (each.last_record && each.last_record->primary == node_) {
                        moved_.push_back(each.name);
                    }
                }
                return refuse_if_stopping(standby);
            })
            .and_then([this] {
                say(fmt::format("Moving the services away from {}.", node_));
                return order(verb::node_standby);
            })
            .map([this](const std::string&) {
                await([this](const cluster_status& all) { return services_starting(all); });
            });
    }

    static result<> refuse_if_stopping(const request& standby) {
        return stopped_by(standby).and_then([](const std::string& stopped) -> result<> {
            return stopped.empty() ? result<>{}
                                   : fail(stopped, {},
                                          "move or release that resource first, or stop it by "
                                          "lockstep demote");
        });
    }

    result<> work() {
        if (!how_.command.empty()) {
            say("Running: " + how_.command);
            const auto child = start_program({.words = {"/bin/sh", "-c", how_.command}});
            if (!child || wait_for_program(*child) != 0) {
                return fail(child ? "the command has failed" : child.error().text());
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
        return order(verb::node_online).map([this](const std::string&) {
            say(fmt::format("{} is a replica again, and may run services.", node_));
        });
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

    std::string services_starting(const cluster_status& all) const {
        for (const std::string& name : moved_) {
            const auto* const resource = all.find(name);
            if (resource != nullptr &&
                std::ranges::none_of(resource->replicas, [](const cluster_status::replica& each) {
                    return each.primary && (each.services == "running" || each.services == "none");
                })) {
                return fmt::format("{} to run on another node", name);
            }
        }
        return {};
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
    std::vector<std::string> moved_;
    std::string told_;
};

} // namespace

result<> drain(const drain_options& how) {
    return node_drain(how).run();
}

} // namespace lockstep::daemon
