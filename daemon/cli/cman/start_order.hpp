// In which order rgmanager starts what is side by side.
#pragma once

#include <string_view>
#include <vector>

#include "daemon/cli/cman/services.hpp"

namespace lockstep::cman {

// By kind, and within a kind as they stand in the file; stopped in reverse. `within`: the kind of
// what contains them: "service", "fs", ...
void put_in_start_order(std::vector<service_part>& parts, std::string_view within);

} // namespace lockstep::cman
