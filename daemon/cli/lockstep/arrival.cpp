#include "daemon/cli/lockstep/arrival.hpp"

#include <algorithm>
#include <cstdio>
#include <map>
#include <thread>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/daemon_client/client.hpp"
#include "agent/status/service_progress.hpp"
#include "daemon/base/process/printable.hpp"

namespace lockstep::daemon {

namespace {

using namespace std::chrono_literals;
using status::cluster_status;
using status::service_progress;
using std::chrono::steady_clock;

// systemd calls a simple unit started before its program has had the time to fail.
constexpr auto running_seen_for = 1s;
constexpr auto asked_again_after = 100ms;
constexpr auto wait_shown_after = 3s;
constexpr auto daemon_awaited_for = 30s;
constexpr int code_stays_down = 1;

bool has_services(const cluster_status::resource* it) {
    return it == nullptr || std::ranges::any_of(it->replicas, [](const auto& each) {
               return each.services != "none";
           });
}

class arrival_watch {
public:
    explicit arrival_watch(const std::vector<arrival>& all) : all_(all) {}

    // Returns the resources whose outcome is still open.
    std::vector<std::string> see(const cluster_status& cluster) {
        std::vector<std::string> open;
        bool is_any_down = false;
        for (const arrival& each : all_) {
            const auto* const known = cluster.find(each.resource);
            service_progress& its =
                progress_.try_emplace(each.resource, has_services(known)).first->second;
            its.see(cluster, known, steady_clock::now());
            is_any_down |= its.stays_down();
            if (its.node().empty() ? !its.stays_down()
                                   : has_services(known) && its.has_run_for() < running_seen_for) {
                open.push_back(each.resource);
            }
        }
        // The outcome is a failure already, and a resource that waits for another may do so for
        // ever.
        std::erase_if(open, [&](const std::string& name) {
            const auto* const known = cluster.find(name);
            return is_any_down && known != nullptr && !known->needs.empty() &&
                   progress_.at(name).node().empty();
        });
        return open;
    }

    result<> report() const {
        std::vector<std::string> failures;
        bool is_any_down = false;
        for (const arrival& each : all_) {
            const service_progress& its = progress_.at(each.resource);
            if (const std::string failure = failure_of(each, its.node()); failure.empty()) {
                fmt::print("{} runs on {}.\n", each.resource, printable_line(its.node()));
            } else {
                failures.push_back(failure + reasons_in(its));
                is_any_down |= its.node().empty();
            }
        }
        std::fflush(stdout);
        return failures.empty() ? result<>{}
                                : fail(fmt::to_string(fmt::join(failures, "\n")), {},
                                       "correct the cause, and repeat the command",
                                       is_any_down ? code_stays_down : 0);
    }

private:
    static std::string failure_of(const arrival& wanted, const std::string& node) {
        if (node.empty()) {
            return wanted.resource + " does not run on any node";
        }
        if (node == wanted.from) {
            return fmt::format("the move has failed, and {} runs on {} again", wanted.resource,
                               node);
        }
        return wanted.to.empty() || node == wanted.to
                   ? ""
                   : fmt::format("{} runs on {} instead of {}", wanted.resource, node, wanted.to);
    }

    static std::string reasons_in(const service_progress& progress) {
        std::string text;
        for (const auto& [node, trouble] : progress.troubles()) {
            text += fmt::format("\n  on {}, {}", node, trouble);
        }
        return text;
    }

    const std::vector<arrival>& all_;
    std::map<std::string, service_progress> progress_;
};

} // namespace

result<cluster_status> ask_for_status(std::chrono::seconds limit) {
    return ask(request(), limit).and_then([](const answer& said) -> result<cluster_status> {
        return said.code == 0 ? status::parse_cluster_status(said.text) : fail(said.text);
    });
}

result<> await_arrivals(const std::vector<arrival>& all, time_limit limit) {
    arrival_watch watch(all);
    const auto began = steady_clock::now();
    auto answered_at = began;
    bool has_told = false;
    for (; !all.empty(); std::this_thread::sleep_for(asked_again_after)) {
        const auto cluster = ask_for_status(daemon_awaited_for);
        const auto now = steady_clock::now();
        if (!cluster && now - answered_at < daemon_awaited_for) {
            continue;
        }
        if (!cluster) {
            return fail("it is unknown whether the services run: " + cluster.error().text());
        }
        answered_at = now;
        const std::vector<std::string> open = watch.see(*cluster);
        if (open.empty()) {
            return watch.report();
        }
        if (limit && now - began > *limit + running_seen_for) {
            return fail(fmt::format("the start of {} has not ended within {} s, and continues",
                                    fmt::join(open, ", "), limit->count()),
                        {}, "lockstep status shows its progress");
        }
        if (now - began > wait_shown_after && !std::exchange(has_told, true)) {
            fmt::print(stderr, "lockstep: waiting for the services of {}\n", fmt::join(open, ", "));
        }
    }
    return {};
}

result<> await_arrivals_or_return(const std::string& node, const std::vector<arrival>& all,
                                  time_limit limit) {
    result<> done = await_arrivals(all, limit);
    if (done || done.error().code != code_stays_down) {
        return done;
    }
    request online;
    online.what = verb::node_online;
    online.node = node;
    std::vector<arrival> anywhere;
    anywhere.reserve(all.size());
    for (const arrival& each : all) {
        anywhere.push_back({each.resource});
    }
    const result<> returned = ask(online, daemon_awaited_for).and_then([&](const answer& said) {
        return said.code == 0 ? await_arrivals(anywhere, limit) : fail(said.text);
    });
    done.error().what = fmt::format(
        "the move away from {} has failed: {}\n{}", node, done.error().what,
        returned ? fmt::format("{} has left its standby, and the services run again", node)
                 : "the way back has failed too: " + returned.error().what);
    return done;
}

} // namespace lockstep::daemon
