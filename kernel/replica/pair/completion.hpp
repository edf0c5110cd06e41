// When a pair completes a write or a flush, and with which result.
#pragma once

#include "kernel/replica/core/request.hpp"

namespace lockstep::replica::pair {

void local_part_ended(app_request& request);
void check_complete(app_request& request);

} // namespace lockstep::replica::pair
