// Times as Pacemaker's configuration has them.
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

namespace lockstep::cib {

// "20", "20s", "2min", "500ms". None: it is empty, or written in another way (ISO 8601).
std::optional<std::chrono::milliseconds> duration_of(std::string_view text);

} // namespace lockstep::cib
