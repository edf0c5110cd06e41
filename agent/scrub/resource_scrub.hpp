// Scrubs one resource. The engine compares a slice at a time; progress, the rate limit and the
// bookmark are handled between the slices.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "agent/drbdsetup/engine_client.hpp"

namespace lockstep::scrub {

struct settings {
    std::filesystem::path state_directory = "/var/lib/drbd";
    std::uint64_t bytes_per_second = 0; // 0: no limit
    bool from_start = false;
};

// Exit codes; of several resources the highest counts.
constexpr int exit_equal = 0;
constexpr int exit_incomplete = 1;
constexpr int exit_differs = 2;

// The Primary; or, without one, a node that all nodes choose alike.
bool is_responsible(const control::snapshot& state);
int scrub_resource(drbdsetup::engine_client& engine, const control::snapshot& state,
                   const settings& how);

} // namespace lockstep::scrub
