// What people are told: where, what has happened, what was done, and what to do now.
#pragma once

#include <string>
#include <vector>

#include "daemon/handlers/notification.hpp"
#include "daemon/handlers/occasion.hpp"

namespace lockstep::handlers {

// `done`: a sentence for each thing; none: nothing was done.
notice notice_of(const occasion& what, const std::vector<std::string>& done);

} // namespace lockstep::handlers
