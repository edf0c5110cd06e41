// What lockstepd answers, for people.
#pragma once

#include <string>
#include <string_view>

#include "kernel/base/error.hpp"

namespace lockstep::daemon {

result<std::string> status_for_people(std::string_view status, bool with_sentences);
result<std::string> explanation_for_people(std::string_view explanation);
// A line for each node that has just been demoted by force; for all resources if the name is empty.
result<std::string> forced_demotions_for_people(std::string_view status,
                                                const std::string& resource);
result<std::string> log_for_people(std::string_view log);

} // namespace lockstep::daemon
