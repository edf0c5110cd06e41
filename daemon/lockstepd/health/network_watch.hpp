// Probes the paths to the other nodes on one network.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "daemon/lockstepd/health/echo_probe.hpp"
#include "daemon/resource/node_situation.hpp"

namespace lockstep::probes {

class network_watch {
public:
    using addresses = std::map<std::string, arbiter::node_id>;

    explicit network_watch(std::string part) : part_(std::move(part)) {}

    void set_targets(const addresses& wanted);
    void tick(arbiter::instant now);
    std::vector<supervision::node_fault> warnings(const daemon::node_situation& here) const;

private:
    struct path {
        arbiter::node_id node = 0;
        echo_probe probe;
        supervision::path_quality quality{};
    };

    const std::string part_;
    std::map<std::string, path> paths_; // by address
};

} // namespace lockstep::probes
