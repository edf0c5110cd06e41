// The difference between two sets of configuration files, for people. It shows no secret.
#pragma once

#include <string>

#include "daemon/config/version.hpp"

namespace lockstep::daemon {

// In the unified format of diff(1). Empty if the contents are equal.
std::string difference_text(const apply::file_set& before, const apply::file_set& after);

// Hides the secrets of these files in a message about them.
std::string without_secrets(const std::string& message, const apply::file_set& files);

} // namespace lockstep::daemon
