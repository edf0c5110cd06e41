// The topology and options of a random run of a mesh, drawn from its seed.
#pragma once

#include "random_run.hpp"
#include "simulation/world/mesh_world.hpp"

namespace lockstep::simulation {

// With --dense links flap, and Secondaries sync from each other. Writes are spread, and crashes
// rare: either would soon overwrite a difference.
constexpr std::uint64_t dense_sectors = 1024;

mesh_settings draw_mesh_settings(const run_options& options);

} // namespace lockstep::simulation
