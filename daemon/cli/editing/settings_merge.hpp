// Merges the settings of a configuration tool into the text of lockstep.conf. No I/O.
//
// The tool shares each section with setup, add and the administrator. Its statements stand first in
// their section, between two comments, so that the next merge can tell them from the others:
//
//   resource r0 {
//       # BEGIN lockstep apply --merge
//       prefer alpha;
//       # END lockstep apply --merge
//       services { ... }
//   }
#pragma once

#include <string>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::editing {

// `wanted` takes the place of what the last merge has written, and of other statements that set the
// same thing. Whatever names one of the resources `left_out` is not merged.
result<std::string> with_merged(std::string settings, std::string wanted,
                                const std::vector<std::string>& left_out);

} // namespace lockstep::editing
