#include "daemon/cli/lockstep_setup/actions/service_wait.hpp"

#include <algorithm>
#include <span>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/transaction/driver.hpp"

namespace lockstep::daemon {

namespace {

using status::cluster_status;
using std::chrono::steady_clock;

// A node's report of a stop may follow its answer to the version, so one look is not enough.
constexpr std::chrono::milliseconds running_seen_for{500};
// Between two nodes' attempts, the services neither start nor stop anywhere.
constexpr std::chrono::seconds idle_limit{30};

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
        stays_down_ = !is_busy && ((have_all_failed && !replicas.empty()) || is_idle());
    }

    const std::string& node() const { return node_; }
    bool is_idle() const { return steady_clock::now() - last_busy_ > idle_limit; }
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

result<> report_services(const await_services& before,
                         const std::map<std::string, restart_progress>& all, driver& with) {
    std::string down;
    for (const auto& [name, progress] : all) {
        if (progress.node().empty()) {
            down += fmt::format("{}the services of {} ran before, and do not run now{}",
                                down.empty() ? "" : "\n", name, progress.reasons());
        } else if (progress.node() != before.nodes.at(name)) {
            with.tell(
                fmt::format("{} runs on {} now.{}", name, progress.node(), progress.reasons()));
        }
    }
    if (before.is_inverse && !down.empty()) {
        with.warn(down);
    }
    return before.is_inverse || down.empty() ? result<>{} : fail(down);
}

} // namespace

await_services await_services::of(const cluster_status& cluster, const policies& wanted) {
    await_services made;
    for (const cluster_status::resource& each : cluster.resources) {
        const auto& steps = wanted.of(each.name).services;
        if (std::string node = serving_node(each.replicas); !node.empty() && !steps.empty()) {
            made.nodes[each.name] = std::move(node);
            std::chrono::seconds restart = idle_limit;
            for (const services::service_step& step : steps) {
                restart += step.stop_limit + step.start_limit;
            }
            made.limit_s = std::max(made.limit_s, static_cast<std::uint32_t>(2 * restart.count()));
        }
    }
    return made;
}

change::action await_services::forward() const {
    return nodes.empty() ? change::action{} : in_driver("Wait for the services", *this);
}

change::action await_services::inverse() const {
    return await_services{nodes, limit_s, true}.forward();
}

result<> await_services::run(driver& with) const {
    const auto deadline = steady_clock::now() + std::chrono::seconds(limit_s);
    auto last_down = steady_clock::now();
    std::map<std::string, restart_progress> all;
    const auto pending = [&](const cluster_status& cluster) {
        bool is_lost = false;
        for (const auto& [resource, node] : nodes) {
            restart_progress& progress = all[resource];
            progress.see(replicas_in(cluster, resource));
            last_down = progress.node().empty() ? steady_clock::now() : last_down;
            // After the way back, a node's trouble may still be that of the failed version.
            is_lost |= is_inverse ? progress.is_idle() : progress.stays_down();
        }
        return is_lost || last_down > deadline || steady_clock::now() - last_down > running_seen_for
                   ? ""
                   : "the services";
    };
    return with.await(std::chrono::hours(24), pending).and_then([&] {
        return report_services(*this, all, with);
    });
}

result<> await_stop::run(driver& with) const {
    return with.await(std::chrono::seconds(600), [this](const cluster_status& cluster) {
        for (const cluster_status::replica& each : replicas_in(cluster, resource)) {
            if (each.services != "none" && each.services != "stopped") {
                return fmt::format("the stop of the services on {}", each.node);
            }
        }
        return std::string();
    });
}

} // namespace lockstep::daemon
