// A cluster of either kind, as a history of partial failures needs it. Nodes count from 0.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "daemon/resources/local_resources.hpp"
#include "node_programs.hpp"
#include "node_services.hpp"
#include "simulation/random/random_run.hpp"
#include "simulation/world/pair_world.hpp"

namespace lockstep::simulation {

class testbed {
public:
    virtual ~testbed() = default;

    virtual unsigned members() const = 0;
    virtual node* host(unsigned id) = 0;                         // null: it only votes
    virtual daemon::local_resources* lockstepd(unsigned id) = 0; // null: it does not run
    virtual std::vector<network_faults*> links_of(unsigned id) = 0;

    virtual instant now() const = 0;
    virtual void advance(instant time) = 0;
    // A write and a read, which the world checks.
    virtual void use_device(unsigned id) = 0;
    virtual void set_power(unsigned id, bool is_on) = 0;
    virtual void set_engine(unsigned id, bool runs) = 0;
    virtual void set_daemon(unsigned id, bool runs) = 0;
    virtual void hang_daemon(unsigned id, bool hangs) = 0;
    virtual void hang_system_disk(unsigned id, bool hangs) = 0;
    virtual service_programs& services(unsigned id) = 0;
    virtual node_programs* handlers(unsigned /*id*/) { return nullptr; } // only a pair has any
    // Each of these is alone in its group, and the others are together.
    virtual void isolate(const std::set<unsigned>& ids) = 0;

    virtual bool replicas_are_in_sync() = 0;
    virtual void compare_replicas() = 0;
    virtual std::string broken_promise() = 0;
    virtual std::string description() = 0;

    std::function<void(unsigned id)> on_write_acknowledged;
};

std::unique_ptr<testbed> make_testbed(const run_options& options);

} // namespace lockstep::simulation
