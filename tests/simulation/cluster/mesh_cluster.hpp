// The hosts of a mesh with their daemons, drawn from a seed.
#pragma once

#include <memory>
#include <vector>

#include "mesh_daemon.hpp"
#include "simulation/random/random_run.hpp"

namespace lockstep::simulation {

class mesh_cluster : protected mesh_world {
protected:
    explicit mesh_cluster(const run_options& options);

    // Creates the record, starts the engines, and promotes the first.
    void begin();
    void pass(instant time);
    void start_daemon(unsigned id);
    void end_daemon(unsigned id);
    void power_off(unsigned id);

    arbiter::test::group group_;
    std::vector<mesh_machine> machines_;
    std::vector<std::unique_ptr<mesh_daemon>> daemons_;
    bool has_load_ = false;
    run_result result_;
};

} // namespace lockstep::simulation
