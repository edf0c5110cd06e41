// What a part of a service is for Pacemaker: an agent and its options.
#pragma once

#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "daemon/cli/cman/agents.hpp"
#include "daemon/cli/cman/services.hpp"

namespace lockstep::cman {

struct agent_call {
    std::string agent; // empty: there is none for it
    std::map<std::string, std::string> options;
    std::string note; // what else it needs; empty: nothing

    friend bool operator==(const agent_call&, const agent_call&) = default;
    friend bool operator<(const agent_call& a, const agent_call& b) {
        return std::tie(a.agent, a.options, a.note) < std::tie(b.agent, b.options, b.note);
    }
};

// What contains the part, as far as that matters to it.
struct surroundings {
    std::string directory; // where the file system around it is mounted
    std::string fsid;      // of that, for NFS
};

agent_call call_for(const service_part& of, const surroundings& around, const pacemaker_here& here);

// Parts that only hold others together.
bool is_only_a_frame(const service_part& of);
// DRBD's own script, which starts all resources of drbd.conf.
bool is_drbd_script(const service_part& of);
// Its nodes need locks of each other.
bool is_cluster_file_system(const service_part& of);

} // namespace lockstep::cman
