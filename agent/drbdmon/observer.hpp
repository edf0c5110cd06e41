// Keeps a scene up to date with the engines and the daemon of this node.
#pragma once

#include <chrono>

#include "agent/drbdmon/changes.hpp"
#include "agent/drbdmon/cluster_watch.hpp"
#include "agent/drbdmon/picture.hpp"
#include "agent/drbdsetup/engine_watch.hpp"

namespace lockstep::drbdmon {

class observer {
public:
    // Leaves what is chosen, and what is said, as it is.
    void look(scene& into);
    drbdsetup::engine_watch& engines() { return engines_; }
    cluster_watch& cluster() { return cluster_; }

private:
    drbdsetup::engine_watch engines_{control::runtime_directory()};
    cluster_watch cluster_;
    changes changes_;
    std::chrono::steady_clock::time_point last_look_;
};

} // namespace lockstep::drbdmon
