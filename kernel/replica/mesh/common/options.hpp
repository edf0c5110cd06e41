// The options and commands that a mesh refuses.
#pragma once

#include <string>
#include <string_view>

#include "kernel/options/topology.hpp"
#include "kernel/replica/api/outcome.hpp"

namespace lockstep::replica::mesh {

outcome check_options(const options::net_options& net, options::topology in);
outcome check_options(const options::disk_options& disk, options::topology in);
outcome not_with_drbd_9(std::string_view what, std::string remedy);

} // namespace lockstep::replica::mesh
