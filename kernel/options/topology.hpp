// The one table of option values that do not work in every topology. The engine, drbdadm and
// lockstep doctor refuse by it, and a test compares the manual with it.
#pragma once

#include "kernel/options/table.hpp"

namespace lockstep::options {

// Each supports a subset of the options of the one before it.
enum class topology : std::uint8_t { pair, mesh, mesh_with_drbd_9 };

struct restriction {
    std::string_view option;
    topology from;
    std::string_view allowed; // values, with ", " between them
};

std::span<const restriction> restrictions();

// `value` is normalised.
result<> check_topology(topology in, std::string_view option, std::string_view value);
result<> check_topology(topology in, const net_options& net);
result<> check_topology(topology in, const disk_options& disk);

} // namespace lockstep::options
