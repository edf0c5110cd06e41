#include "ocf/agent.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "agent/daemon_client/client.hpp"
#include "agent/drbdadm/last_valid.hpp"
#include "agent/drbdsetup/engine_kill.hpp"
#include "kernel/control/protocol/runtime_directory.hpp"
#include "ocf/promotion_score.hpp"
#include "ocf/validation.hpp"

namespace lockstep::ocf {

namespace {

using namespace std::chrono_literals;

// A promotion that fails at once would be tried again at once, and again.
constexpr auto shortest_failure_to_promote = 15s;
// Nothing is begun that could not end in time.
constexpr auto shortest_program = 1s;
// At an engine that does not answer.
constexpr auto between_attempts = 1s;
constexpr auto time_for_attempt = 2s;
constexpr auto patience_with_engine = 8s; // as lockstepd's

void log(const std::string& text) {
    fmt::print(stderr, "{}\n", text);
}

// Time to end what was begun, and to say why.
std::chrono::milliseconds limit_within(std::chrono::milliseconds of_cluster) {
    return of_cluster - std::clamp<std::chrono::milliseconds>(of_cluster / 10, 200ms, 3s);
}

// Actions that need to know what drbd.conf says. A monitor does not read it: what runs, runs.
bool needs_configuration(action what) {
    return what != action::monitor;
}

bool begins_something(action what) {
    return what == action::start || what == action::promote || what == action::validate_all;
}

bool is_failover_step(action what) {
    return what == action::promote || what == action::demote || what == action::stop;
}

// Pacemaker waits for each of them on the way of a service to its next node.
bool is_of_no_interest(const call& how) {
    return how.what == action::notify && !how.news.is_post && how.news.operation != "start";
}

} // namespace

agent::agent(const call& how)
    : how_(how), begun_(std::chrono::steady_clock::now()), limit_(limit_within(how.limit)),
      score_(how) {}

std::chrono::milliseconds agent::elapsed() const {
    return std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now() -
                                                                 begun_);
}

std::chrono::milliseconds agent::left() const {
    return std::max<std::chrono::milliseconds>(limit_ - elapsed(), 0ms);
}

result<int> agent::run() {
    if (is_of_no_interest(how_)) {
        return code_success;
    }
    if (const auto ready = prepare(); !ready) {
        return tl::unexpected(ready.error());
    }
    switch (how_.what) {
    case action::monitor:
        return monitor();
    case action::reload:
        return reload();
    case action::notify:
        notify();
        return code_success;
    case action::validate_all:
        return code_success;
    default:
        return follow_course();
    }
}

result<> agent::prepare() {
    // What fails to stop gets the node turned off: a mistake in the configuration is no reason.
    auto named = check_names(how_.with);
    if (!named && how_.what != action::stop) {
        return named;
    }
    if (!named) {
        misconfigured_ = named.error();
    } else if (needs_configuration(how_.what)) {
        auto read = read_configuration(how_.with.config_file, how_.with.resource, how_.node);
        if (read) {
            configured_ = std::move(*read);
        } else if (!is_failover_step(how_.what) || !use_last_valid(read.error())) {
            misconfigured_ = read.error();
            // The file of another node may have it: Pacemaker would stop it there, too.
            if (how_.by_pacemaker) {
                misconfigured_->code = code_installed;
            }
        }
    }
    tools_.emplace(how_, configured_);
    if (!begins_something(how_.what)) {
        return {};
    }
    const config::version_numbers driver = driver_version();
    if (auto good = check_driver(how_.with, driver); !good) {
        return good;
    }
    // A file that is wrong on this node must not stop the resource on the others.
    const bool may_be_mesh = !configured_ || configured_->is_mesh;
    if (auto good = check_clone(how_, driver, may_be_mesh); !good) {
        return good;
    }
    if (misconfigured_) {
        return tl::unexpected(*misconfigured_);
    }
    return check_two_primaries(how_, *configured_);
}

bool agent::use_last_valid(const error& of_file) {
    configured_ = read_last_valid(how_.with.config_file, how_.with.resource, how_.node);
    if (configured_) {
        log(fmt::format("{} uses the last valid configuration: {}", how_.with.resource,
                        of_file.text()));
        ::setenv(drbdadm::use_last_valid_variable, "yes", 1);
    }
    return configured_.has_value();
}

// The users of the device cannot be stopped while its engine hangs, and Pacemaker stops them before
// it stops this resource. So the monitor that finds the engine hung has to kill it.
bool agent::may_kill_engine() const {
    const bool is_recovery =
        how_.what == action::monitor && how_.by_pacemaker && how_.is_managed && !how_.is_probe;
    return !has_killed_ &&
           (is_recovery || how_.what == action::stop || how_.what == action::demote);
}

// An engine that does not answer may be busy, and a monitor that fails costs the service a restart.
// It is therefore asked again. Only a notification does not wait, because it delays a failover.
result<resource_state> agent::look() {
    const auto patience =
        how_.what == action::monitor
            ? limit_ / 2
            : std::min<std::chrono::milliseconds>(limit_ / 2, patience_with_engine);
    bool has_looked_for_keeper = false;
    owned_fd suspect; // the engine that has not answered since `began`
    for (auto began = elapsed();;) {
        const auto asked = elapsed();
        auto now = tools_->look();
        const bool lacks_keeper = now && !now->keeper_fault.empty() && how_.what != action::monitor;
        // lockstepd may have killed the engine, whose silence does not count for its successor.
        // But a successor that hangs too must be killed before this action runs out of time.
        if ((!now || lacks_keeper) && drbdsetup::wait_for_end(suspect, 0ms)) {
            suspect = tools_->open_engine();
            began = std::clamp<std::chrono::milliseconds>(
                limit_ - patience - between_attempts - time_for_attempt, began, asked);
        }
        if (may_kill_engine() &&
            (now ? lacks_keeper : elapsed() - began + between_attempts >= patience) &&
            tools_->kill_engine(suspect, lacks_keeper)) {
            log(fmt::format("the engine of {} was killed, because {}", how_.with.resource,
                            now ? "its keeper " + now->keeper_fault : "it did not answer"));
            has_killed_ = true;
        } else if (has_killed_ && !now && !std::exchange(has_looked_for_keeper, true) &&
                   tools_->kill_leftover_keeper(0s)) {
            // It holds the socket and the devices for an engine that it does not start.
            log(fmt::format("the keeper of {} was killed, because it hung too",
                            how_.with.resource));
        } else if (now || how_.what == action::notify ||
                   left() < between_attempts + time_for_attempt) {
            return now;
        } else {
            std::this_thread::sleep_for(between_attempts);
        }
    }
}

result<int> agent::follow_course() {
    if (misconfigured_) {
        log(fmt::format("{} goes on without drbd.conf: {}", how_.with.resource,
                        misconfigured_->text()));
    }
    course way(how_, limit_);
    for (;;) {
        const auto now = look();
        if (!now) {
            return tl::unexpected(now.error());
        }
        const bool is_late = left() < shortest_program;
        const step next = way.next(*now, is_late ? limit_ : elapsed());
        if (next.what == deed::end) {
            return end_course(next, *now);
        }
        std::this_thread::sleep_for(std::min(next.pause, left()));
        if (next.what != deed::none && left() >= shortest_program) {
            way.done(tools_->carry_out(next.what, *now, left()));
        }
    }
}

// What belongs to the end of an action, whether it reached its goal or not.
result<int> agent::end_course(const step& last, const resource_state& now) {
    const int code = last.outcome.code;
    if (how_.what == action::start) {
        if (code == code_success) {
            update_score(now);
        } else if (now.running) {
            // Nothing half is left, if it takes all the time that the cluster gives.
            tools_->carry_out(deed::take_down, now, how_.limit - elapsed());
        }
    } else if (how_.what == action::stop && code == code_success) {
        if (tools_->kill_leftover_keeper(
                std::clamp<std::chrono::milliseconds>(left() / 2, 0s, patience_with_engine))) {
            log(fmt::format("the keeper of {} was killed, because it did not end",
                            how_.with.resource));
        }
        outdate_if_promoted_elsewhere(now);
        score_.set(0);
        // An engine that has died is no fault any more once the resource is meant to be stopped.
        control::runtime_directory().mark_started(how_.with.resource, false);
    } else if (how_.what == action::promote && code == code_success) {
        // A change of the score interrupts the failover. But with the score that it had as a
        // Secondary, this node would lose its role to a third one whose monitor runs earlier.
        if (now.peers.size() > 1) {
            update_score(now);
        }
        if (how_.with.connect_only_after_promote) {
            adjust();
        }
    } else if (how_.what == action::promote) {
        std::this_thread::sleep_for(
            std::min<std::chrono::milliseconds>(shortest_failure_to_promote - elapsed(), left()));
    }
    if (code == code_success) {
        return code;
    }
    return tl::unexpected(last.outcome);
}

result<int> agent::monitor() {
    const auto now = look();
    if (!now) {
        return tl::unexpected(now.error());
    }
    if (!now->keeper_fault.empty()) {
        return fail(
            fmt::format("the keeper of resource {} {}", how_.with.resource, now->keeper_fault), {},
            "a restart of the resource replaces it", code_failure);
    }
    if (now->running) {
        update_score(*now);
        unfence_if_wanted(*now);
        return now->primary ? code_promoted : code_success;
    }
    if (how_.is_probe) {
        return code_not_running;
    }
    score_.set(0);
    if (has_killed_) {
        return fail(fmt::format("the engine of resource {} did not answer, and was killed",
                                how_.with.resource),
                    {}, {}, code_not_running);
    }
    return code_not_running;
}

result<int> agent::reload() {
    const auto now = look();
    if (!now) {
        return tl::unexpected(now.error());
    }
    if (!now->running) {
        return code_not_running;
    }
    adjust();
    update_score(*now);
    return code_success;
}

void agent::notify() {
    auto now = look();
    if (!now || !now->running) {
        return;
    }
    // Who starts may be a peer that this node has given up.
    if (how_.news.operation == "start" && !how_.with.connect_only_after_promote) {
        adjust();
        now = look();
    }
    if (!now || !how_.news.is_post) {
        return;
    }
    update_score(*now);
    if (!now->is_connected()) {
        outdate_if_promoted_elsewhere(*now);
    }
}

// The engine does what drbd.conf says now.
void agent::adjust() {
    if (const deed_end end = tools_->carry_out(deed::adjust, {}, left()); end.code != 0) {
        log(fmt::format("drbdadm adjust {}: {}", how_.with.resource, end.said.what));
    }
}

void agent::update_score(const resource_state& now) {
    const auto score = promotion_score(
        now, how_.with,
        {[this] { return lacks_writes(); }, [this] { return is_promoted_elsewhere(); }});
    if (score) {
        score_.set(*score);
    }
}

// Pacemaker may name nodes that were promoted and stop in this very moment: then nothing is known.
void agent::outdate_if_promoted_elsewhere(const resource_state& now) {
    const notification& news = how_.news;
    const auto other = std::ranges::find_if(
        news.promoted, [this](const std::string& each) { return each != how_.node; });
    if (!how_.with.stop_outdates || other == news.promoted.end() ||
        news.stopping.contains(*other)) {
        return;
    }
    if (now.primary) {
        log(fmt::format("split brain: resource {} is Primary here and on {}, and they are not "
                        "connected",
                        how_.with.resource, *other));
        return;
    }
    log(fmt::format("resource {} is promoted on {}: this node's data are outdated",
                    how_.with.resource, *other));
    tools_->drbdadm({"outdate"}, left());
    score_.set(0);
}

void agent::unfence_if_wanted(const resource_state& now) {
    const bool is_whole = now.primary && all_up_to_date(now.disks) && !now.peers.empty() &&
                          std::ranges::all_of(now.peers, [](const peer_state& each) {
                              return all_up_to_date(each.disks);
                          });
    if (how_.with.unfence_if_all_up_to_date && is_whole) {
        tools_->drbdadm({"unfence-peer"}, left());
    }
}

// Without a daemon, or a record of this resource, nothing is known.
bool agent::lacks_writes() const {
    daemon::request what;
    what.what = daemon::verb::current;
    what.resource = how_.with.resource;
    const auto said = daemon::ask(what, 1s);
    return said && said->code == daemon::code_not_current;
}

bool agent::is_promoted_elsewhere() const {
    const program_end said =
        run_program({"crm_resource", "--resource", how_.instance, "--locate"}, left() / 2);
    node_names promoted = read_promoted_nodes(said.output);
    promoted.erase(how_.node);
    return !promoted.empty();
}

} // namespace lockstep::ocf
