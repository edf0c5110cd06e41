// Follows the services of one resource after a command has moved or restarted them. Pure.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>

#include "agent/status/cluster_status.hpp"

namespace lockstep::status {

class service_progress {
public:
    using instant = std::chrono::steady_clock::time_point;

    // Between two nodes' attempts, the services neither start nor stop anywhere.
    static constexpr std::chrono::seconds idle_limit{30};

    // A resource without services needs only a Primary.
    explicit service_progress(bool has_services = true) : has_services_(has_services) {}

    // `resource` is null if the cluster does not know it.
    void see(const cluster_status& cluster, const cluster_status::resource* resource, instant now);

    const std::string& node() const { return node_; } // empty: the services do not run
    instant::duration has_run_for() const { return seen_at_ - node_since_; }
    bool is_idle() const { return last_busy_ && seen_at_ - *last_busy_ > idle_limit; }
    bool stays_down() const { return stays_down_; }
    // By node. A failure is remembered, because the node tries again after a pause.
    const std::map<std::string, std::string>& troubles() const { return troubles_; }

private:
    bool has_services_;
    std::string node_;
    bool stays_down_ = false;
    std::map<std::string, std::string> troubles_;
    instant seen_at_{};
    instant node_since_{};
    std::optional<instant> last_busy_;
};

// Empty: the services do not run.
std::string serving_node(const cluster_status::resource& resource);

} // namespace lockstep::status
