// Which programs this node has, and how its administrator installs others.
#pragma once

#include <string>

namespace lockstep::daemon {

// By PATH, unless the name has a slash.
bool has_program(const std::string& name);
bool uses_rpm();
// As "apt-get install corosync", for this node's package manager.
std::string install_command(const std::string& packages);

} // namespace lockstep::daemon
