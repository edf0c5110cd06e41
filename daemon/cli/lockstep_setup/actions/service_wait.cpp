#include "daemon/cli/lockstep_setup/actions/service_wait.hpp"

#include <algorithm>
#include <span>

#include <fmt/format.h>

#include "agent/status/service_progress.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/transaction/driver.hpp"

namespace lockstep::daemon {

namespace {

using status::cluster_status;
using status::service_progress;
using std::chrono::steady_clock;

// A node's report of a stop may follow its answer to the version, so one look is not enough.
constexpr std::chrono::milliseconds running_seen_for{500};

std::span<const cluster_status::replica> replicas_in(const cluster_status& cluster,
                                                     const std::string& resource) {
    const auto* const found = cluster.find(resource);
    return found != nullptr ? std::span(found->replicas)
                            : std::span<const cluster_status::replica>();
}

std::string reasons_in(const service_progress& progress) {
    std::string text;
    for (const auto& [node, trouble] : progress.troubles()) {
        text += fmt::format("\non {}: {}", node, printable_line(trouble));
    }
    return text;
}

result<> report_services(const await_services& before,
                         const std::map<std::string, service_progress>& all, driver& with) {
    std::string down;
    for (const auto& [name, progress] : all) {
        if (progress.node().empty()) {
            down += fmt::format("{}the services of {} ran before, and do not run now{}",
                                down.empty() ? "" : "\n", name, reasons_in(progress));
        } else if (progress.node() != before.nodes.at(name)) {
            with.tell(
                fmt::format("{} runs on {} now.{}", name, progress.node(), reasons_in(progress)));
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
        if (std::string node = status::serving_node(each); !node.empty() && !steps.empty()) {
            made.nodes[each.name] = std::move(node);
            std::chrono::seconds restart = service_progress::idle_limit;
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
    std::map<std::string, service_progress> all;
    const auto pending = [&](const cluster_status& cluster) {
        bool is_lost = false;
        for (const auto& [resource, node] : nodes) {
            service_progress& progress = all[resource];
            progress.see(cluster, cluster.find(resource), steady_clock::now());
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
