// How drbdadm passes shared-secret to our drbdsetup. All users can read the arguments of a process,
// but not its environment.
#pragma once

#include <string_view>

namespace lockstep::options {

constexpr std::string_view secret_argument = "--shared-secret=";
constexpr std::string_view hidden_secret_argument = "--shared-secret-from-environment";
constexpr const char* secret_variable = "LOCKSTEP_SHARED_SECRET";

} // namespace lockstep::options
