// Prepares the engines of a world for a cluster.
#pragma once

#include "simulation/cluster/cluster.hpp"
#include "simulation/random/random_run.hpp"
#include "simulation/world/mesh_world.hpp"
#include "simulation/world/pair_world.hpp"

namespace lockstep::simulation {

// Both disks get the same generation. No engine runs.
pair_world& prepare_for_cluster(pair_world& engines);
// All engines run, and the first was made Primary by force.
mesh_world& prepare_for_cluster(mesh_world& engines);

mesh_settings draw_mesh_for_cluster(const run_options& options);

} // namespace lockstep::simulation
