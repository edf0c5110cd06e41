// Adapts the text of a recipe to a service without an address, or with the agent of a cloud in its
// place. No I/O.
#pragma once

#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::recipe {

// Removes each statement of `services` that names @address@. Unless `agent` is empty, a step with
// that agent replaces the step `address`; it is "PROVIDER:TYPE NAME=VALUE...". The other lines keep
// their numbers.
result<std::string> without_address_steps(const std::string& text, const std::string& file,
                                          const std::string& agent);

} // namespace lockstep::recipe
