// What the resources of a node need of what is around them. Nothing of it may call them before it
// has returned.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/lockstepd/engines/engine_commands.hpp"
#include "daemon/services/steps/service_chain.hpp"

namespace lockstep::daemon {

// Who waits for a resource to be promoted or demoted.
using asker = std::uint64_t;

// The services of one resource. They say by local_resource::services_run() and its neighbours what
// has become of them.
class service_set {
public:
    virtual ~service_set() = default;
    // What others reach the resource by waits until then; never: until this is called again.
    virtual void start(arbiter::instant not_before) = 0;
    virtual void stop() = 0;
    // Neither monitors nor changes them until the next start() or stop().
    virtual void pause() = 0;
    // While starts are held, what runs goes on, but no step is started.
    virtual void hold_starts(bool is_held) = 0;
    // Stops and starts that step and the later ones.
    virtual void restart(std::size_t step) = 0;
    // Writes back the file systems within a time limit, then local_resource::services_synced().
    virtual void sync() = 0;
    virtual services::chain_facts facts() const = 0;
};

class node_ports {
public:
    virtual ~node_ports() = default;
    // One command after the other for each resource. `ended` is called once, or never if the daemon
    // ends.
    virtual void run(const std::string& resource, engines::command what,
                     engines::engine_commands::on_end ended) = 0;
    virtual std::unique_ptr<service_set>
    make_services(const std::string& resource,
                  const std::vector<services::service_step>& steps) = 0;
    virtual void wake_resources_at(arbiter::instant when) = 0; // then local_resources::timer()
    virtual arbiter::instant now() const = 0;
    // Something that other daemons are told, or that somebody here waits for.
    virtual void changed() = 0;
    virtual void refuse(asker who, const std::string& why) = 0;
    virtual void note(const std::string& line) = 0;
    virtual void problem(const std::string& line) = 0;
};

} // namespace lockstep::daemon
