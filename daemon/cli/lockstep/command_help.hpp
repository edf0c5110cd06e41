// How `lockstep` presents its commands: grouped by task, and with a suggestion for a mistyped one.
#pragma once

#include <CLI/CLI.hpp>

namespace lockstep::daemon {

// Call it when all commands are added. Those without a task show only with --help-all.
void group_commands(CLI::App& program);

// Prints the help, or what is wrong with the command line, and returns the exit code.
int report_usage(const CLI::App& program, const CLI::ParseError& wrong);

} // namespace lockstep::daemon
