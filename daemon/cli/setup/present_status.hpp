// Asks this node's lockstepd for the state of the cluster.
#pragma once

#include "agent/daemon_client/client.hpp"
#include "agent/status/cluster_status.hpp"

namespace lockstep::setup {

inline result<status::cluster_status> present_status() {
    return daemon::ask(daemon::request(), std::chrono::seconds(30))
        .and_then(
            [](const daemon::answer& said) { return status::parse_cluster_status(said.text); });
}

} // namespace lockstep::setup
