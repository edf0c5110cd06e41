// Reads the settings of the running corosync.
#pragma once

#include "daemon/config/cluster_settings.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::corosync {

// The result is never a mixture of the settings before and after a reload.
result<cluster_settings> read_cluster_settings();

struct link {
    arbiter::node_id node = 0;
    unsigned number = 0;
    std::string address;

    bool operator<(const link& other) const {
        return std::tie(node, number) < std::tie(other.node, other.number);
    }
};

// Those of them that knet calls disconnected. It waits for corosync.
std::vector<link> lost_links(std::vector<link> all);

} // namespace lockstep::corosync
