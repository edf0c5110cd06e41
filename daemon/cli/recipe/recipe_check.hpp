// What `lockstep add` must know of a recipe as a whole. No I/O.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "daemon/cli/recipe/recipe.hpp"

namespace lockstep::recipe {

// Refuses steps that would not put the links of `what` on `device`, or start a unit without them.
result<> check_steps(const recipe& what, const std::string& device, const std::string& resource);

// The units of the steps that are neither optional nor written by the recipe itself.
std::vector<std::string> required_units(const recipe& what);

struct health_check {
    std::string unit; // whose service answers it
    std::string command;
    std::chrono::seconds limit;
    std::string where;
};

// Those of the steps `ocf lockstep:service`.
std::vector<health_check> health_checks(const recipe& what);
// Also without what only helps clients to reconnect, which a later recipe may have gained.
std::vector<services::service_step> without_checks(std::vector<services::service_step> steps);

} // namespace lockstep::recipe
