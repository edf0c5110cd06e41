// Another program, run to its end: for an engine that serves nothing yet.
#pragma once

#include <string>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::host {

// `words` begin with its path; `variables` (NAME=VALUE) go before those of this process. An error
// has what it has printed.
result<> run_program(std::vector<std::string> words, std::vector<std::string> variables = {});

// As execve() takes them: pointers into `words`, then those of `more`, then null.
std::vector<char*> exec_list(std::vector<std::string>& words, char** more = nullptr);

} // namespace lockstep::host
