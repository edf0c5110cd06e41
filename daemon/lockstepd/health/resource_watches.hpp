// Keeps one watch for each resource of this node, and lets the watches take their turns.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "daemon/lockstepd/health/resource_watch.hpp"
#include "daemon/resource/local_resources.hpp"
#include "daemon/supervision/messages.hpp"
#include "daemon/supervision/probe_schedule.hpp"

namespace lockstep::probes {

class resource_watches {
public:
    struct findings {
        network_watch::addresses peers;
        bool wants_reload = false; // an engine's configuration differs from the daemon's
    };
    using context_source = std::function<supervision::engine_context(const std::string& resource)>;

    resource_watches(qb_loop_t* loop, const daemon::local_resources& resources, std::string drbdadm,
                     engines::engine_commands& commands, pacemaker_probe& pacemaker);

    // Begins a round, which lasts for `interval`: asks the engines whose turn it is.
    void ask(arbiter::instant interval);
    // Examines the resources that were asked in this round, and those that are new.
    findings examine(const context_source& context_of);
    // Takes two successive reports of another node.
    void peer_reported(const supervision::node_health& before,
                       const supervision::node_health& after);

    const std::map<std::string, resource_watch>& all() const { return watches_; }
    // Null until the resource has been examined once.
    const resource_watch* find(const std::string& resource) const;

private:
    qb_loop_t* const loop_;
    const daemon::local_resources& resources_;
    const std::string drbdadm_;
    engines::engine_commands& commands_;
    pacemaker_probe& pacemaker_;
    daemon::descriptor_set engine_sockets_{loop_};
    std::map<std::string, resource_watch> watches_;
    std::set<std::string> asked_; // in this round
    supervision::probe_schedule schedule_;
};

} // namespace lockstep::probes
