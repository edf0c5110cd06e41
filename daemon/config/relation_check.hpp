// Refuses relations in lockstep.conf that no placement could satisfy.
#pragma once

#include <map>
#include <string>

#include "daemon/config/resource_policy.hpp"

namespace lockstep::daemon {

// It bounds the depth of recursion here, and the size of the reports.
constexpr std::size_t relations_max = 5000;

// `places` has FILE:LINE of each resource's section.
result<> check_relations(const std::map<std::string, resource_policy>& all,
                         const std::map<std::string, std::string>& places);

} // namespace lockstep::daemon
