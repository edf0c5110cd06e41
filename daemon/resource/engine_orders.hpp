// The engine command for each of the arbiter's decisions, and how the log describes it.
#pragma once

#include <string_view>

#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/lockstepd/engines/engine_commands.hpp"

namespace lockstep::daemon {

struct engine_order {
    engines::command command;
    std::string_view words;
    std::string_view reason;
};

engine_order meaning_of(arbiter::engine_command what);

} // namespace lockstep::daemon
