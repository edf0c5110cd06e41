// What lockstepd answers, for people.
#pragma once

#include <string>
#include <string_view>

#include "kernel/base/error.hpp"

namespace lockstep::daemon {

result<std::string> status_for_people(std::string_view status, bool with_sentences);
result<std::string> explanation_for_people(std::string_view explanation);
result<std::string> log_for_people(std::string_view log);

} // namespace lockstep::daemon
