// What was found, for people and for programs.
#pragma once

#include <string>

#include "daemon/cli/doctor/finding.hpp"
#include "daemon/cli/doctor/setup.hpp"

namespace lockstep::doctor {

std::string text_of(const setup& all, const findings& found);
std::string json_of(const setup& all, const findings& found);
// 1 if there is an error among them, else 0.
int exit_code_of(const findings& found);

} // namespace lockstep::doctor
