// What lockstepd answers, for people.
#pragma once

#include <string>
#include <string_view>

#include "kernel/base/error.hpp"

namespace lockstep::daemon {

// `resource`: a name or "all" for the details. Without one a terminal gets the overview, and a pipe
// the text that scripts read.
result<std::string> status_for_people(std::string_view status, const std::string& resource,
                                      bool is_terminal);
// The daemon's answer with the verdict of each resource; with a name, only of that one.
result<std::string> status_for_programs(std::string_view status, const std::string& resource);
// What a demotion has done on a node that was Secondary before. Empty if it was Primary.
result<std::string> idle_demotion_for_people(std::string_view before, std::string_view after,
                                             const std::string& resource);
result<std::string> explanation_for_people(std::string_view explanation);
// A line for each node that has just been demoted by force; for all resources if the name is empty.
result<std::string> forced_demotions_for_people(std::string_view status,
                                                const std::string& resource);
result<std::string> log_for_people(std::string_view log);

} // namespace lockstep::daemon
