// A process keeps the files that it has open when their directory is renamed. It then works on the
// node's own data while everybody else uses the replicated ones.
#pragma once

#include <string>

#include "agent/drbdlinks/configuration.hpp"
#include "agent/drbdlinks/console.hpp"

namespace lockstep::drbdlinks {

// After the start: warns once of each process that holds a renamed original.
void warn_of_holders(const configuration& of, const std::string& suffix, const console& to);

} // namespace lockstep::drbdlinks
