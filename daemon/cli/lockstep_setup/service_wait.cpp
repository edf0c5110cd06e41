#include "daemon/cli/lockstep_setup/service_wait.hpp"

#include <algorithm>
#include <set>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "agent/daemon_client/client.hpp"
#include "agent/status/cluster_status.hpp"
#include "daemon/base/process/printable.hpp"

namespace lockstep::daemon {

namespace {

using status::cluster_status;
using std::chrono::steady_clock;

constexpr std::chrono::milliseconds status_interval{500};
// Between two nodes' attempts, the services neither start nor stop anywhere.
constexpr std::chrono::seconds idle_limit{30};

result<cluster_status> present_status() {
    request made;
    made.what = verb::status;
    return ask(made, std::chrono::seconds(30)).and_then([](const answer& said) {
        return said.code == 0 ? status::parse_cluster_status(said.text) : fail(said.text);
    });
}

std::span<const cluster_status::replica> replicas_in(const cluster_status& cluster,
                                                     const std::string& resource) {
    const auto* const found = cluster.find(resource);
    return found != nullptr ? std::span(found->replicas)
                            : std::span<const cluster_status::replica>();
}

// Empty: the services do not run.
std::string serving_node(std::span<const cluster_status::replica> replicas) {
    const auto found = std::ranges::find_if(
        replicas, [](const auto& each) { return each.primary && each.services == "running"; });
    return found != replicas.end() ? found->node : "";
}

// What has been seen of one resource since the change. A node's failure is remembered, because the
// node tries again after a pause.
class restart_progress {
public:
    void see(std::span<const cluster_status::replica> replicas) {
        node_ = serving_node(replicas);
        bool is_busy = !node_.empty();
        bool have_all_failed = true;
        for (const cluster_status::replica& each : replicas) {
            if (!each.able && !each.trouble.empty()) {
                troubles_[each.node] = each.trouble;
            }
            is_busy |= each.services == "starting" || each.services == "stopping";
            have_all_failed &= troubles_.contains(each.node);
        }
        if (is_busy) {
            last_busy_ = steady_clock::now();
        }
        stays_down_ =
            !is_busy && (have_all_failed || steady_clock::now() - last_busy_ > idle_limit);
    }

    const std::string& node() const { return node_; }
    bool stays_down() const { return stays_down_; }
    std::string reasons() const {
        std::string text;
        for (const auto& [node, trouble] : troubles_) {
            text += fmt::format("\non {}: {}", node, printable_line(trouble));
        }
        return text;
    }

private:
    std::string node_;
    bool stays_down_ = false;
    std::map<std::string, std::string> troubles_; // by node
    steady_clock::time_point last_busy_ = steady_clock::now();
};

} // namespace

result<service_wait> service_wait::begin(const policies& wanted) {
    return present_status().map([&wanted](const cluster_status& cluster) {
        service_wait made;
        for (const cluster_status::resource& each : cluster.resources) {
            const auto& steps = wanted.of(each.name).services;
            if (std::string node = serving_node(each.replicas); !node.empty() && !steps.empty()) {
                made.nodes_[each.name] = std::move(node);
                std::chrono::seconds restart = idle_limit;
                for (const services::service_step& step : steps) {
                    restart += step.stop_limit + step.start_limit;
                }
                made.limit_ = std::max(made.limit_, 2 * restart);
            }
        }
        return made;
    });
}

result<> service_wait::await() const {
    const auto deadline = steady_clock::now() + limit_;
    std::map<std::string, restart_progress> all;
    const auto runs = [](const auto& each) { return !each.second.node().empty(); };
    // A node's report of a stop may follow its answer to the version, so one look is not enough.
    for (bool ran = nodes_.empty(), is_announced = false;;) {
        const auto cluster = present_status();
        if (!cluster) {
            return fail("it is unknown whether the services run: " + cluster.error().what);
        }
        for (const auto& [name, node] : nodes_) {
            all[name].see(replicas_in(*cluster, name));
        }
        if (std::exchange(ran, std::ranges::all_of(all, runs)) && ran) {
            break;
        }
        if (!ran && (steady_clock::now() > deadline || std::ranges::any_of(all, [](const auto& it) {
                         return it.second.stays_down();
                     }))) {
            break;
        }
        if (!ran && !std::exchange(is_announced, true)) {
            fmt::print("Waiting for the services.\n");
            std::fflush(stdout);
        }
        std::this_thread::sleep_for(status_interval);
    }
    std::string down;
    for (const auto& [name, progress] : all) {
        if (progress.node().empty()) {
            down += fmt::format("{}the services of {} ran before, and do not run now{}",
                                down.empty() ? "" : "\n", name, progress.reasons());
        } else if (progress.node() != nodes_.at(name)) {
            fmt::print("{} runs on {} now.{}\n", name, progress.node(), progress.reasons());
        }
    }
    return down.empty() ? result<>{} : fail(down);
}

} // namespace lockstep::daemon
