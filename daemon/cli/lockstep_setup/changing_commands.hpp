// The command line of the commands that change the cluster. They share --dry-run, --yes and --json.
#pragma once

#include <functional>
#include <string>

#include "kernel/base/error.hpp"

namespace CLI { // NOLINT(readability-identifier-naming)
class App;
} // namespace CLI

namespace lockstep::daemon {

using chosen_command = std::function<result<>()>;

// After the parse, `chosen` runs the command if it is one of these.
void add_changing_commands(CLI::App& program, const std::string& host, chosen_command& chosen);

// A check of CLI11: the objection, or nothing.
std::string check_version_number(const std::string& word);

} // namespace lockstep::daemon
