// What the script of the page is told each second, as JSON. Pure.
#pragma once

#include <string>

#include "agent/drbdmon/picture.hpp"

namespace lockstep::monitoring {

// Names and states, and no options: those may hold secrets.
std::string page_state(const drbdmon::scene& now);

} // namespace lockstep::monitoring
