// The command line of DRBD 9, which names a resource, the number of its peer, and a volume, where
// 8.4 has a minor or two addresses. What both have alike is not here.
#pragma once

#include "agent/drbdsetup/session.hpp"

namespace lockstep::drbdsetup {

// `words`: the command and what follows it. Where they do not tell, the resource does.
bool is_grammar_of_9(const std::vector<std::string>& words, const engines& nodes);
result<invocation> parse_grammar_of_9(const std::vector<std::string>& words);

// Returns the exit code.
int run_command_of_9(const session& now);

} // namespace lockstep::drbdsetup
