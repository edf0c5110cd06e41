// The actions of `lockstep-setup apply-here` on the stored versions. Each returns what it prints.
#pragma once

#include <string>

#include "daemon/cli/versions/installation.hpp"

namespace lockstep::daemon {

result<std::string> install_version(const apply::version_store& store, std::uint64_t id,
                                    const apply::root_files& roots);
result<std::string> complete_version(const apply::version_store& store, std::uint64_t id);
std::string compare_with_installed(const apply::version_store& store,
                                   const apply::root_files& roots,
                                   const std::string& state_directory);

} // namespace lockstep::daemon
