// Keeps all that decides a failover off the service addresses (address_source.hpp), and reports
// what still sends from one.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "daemon/base/loop/background_call.hpp"
#include "daemon/base/loop/timer.hpp"
#include "daemon/config/cluster_settings.hpp"
#include "daemon/fencing/plan.hpp"
#include "daemon/lockstepd/health/resource_watches.hpp"
#include "daemon/services/steps/address_source.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::probes {

class source_probe {
public:
    source_probe(qb_loop_t* loop, const daemon::local_resources& resources,
                 const pacemaker_probe& pacemaker, const resource_watches& watches,
                 std::function<const fencing::plan&()> fencing);

    std::vector<supervision::fault> faults() const;

private:
    using hosts = std::map<std::string, services::address_set>; // by name

    void poll();
    services::address_set service_addresses(const daemon::local_resource& resource) const;
    void resolve(const std::map<std::string, std::string>& destinations);
    void examine(const services::address_set& services, const corosync::quorum_options& quorum,
                 const std::map<std::string, std::string>& destinations);

    const daemon::local_resources& resources_;
    const pacemaker_probe& pacemaker_;
    const resource_watches& watches_;
    const std::function<const fencing::plan&()> fencing_;
    daemon::background_call resolving_; // a name server may hang
    daemon::background_call examining_; // the kernel may wait for its lock of the network
    hosts resolved_;
    arbiter::instant resolved_at_ = 0;
    services::source_rules rules_;
    std::vector<supervision::fault> bound_; // of sockets that bind their address
    std::vector<supervision::fault> found_; // of the others
    std::string problem_;                   // of the last examination
    daemon::loop_timer next_;
};

} // namespace lockstep::probes
