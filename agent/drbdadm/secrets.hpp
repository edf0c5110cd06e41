// Keeps shared-secret out of the process list and out of error messages.
#pragma once

#include "agent/drbdadm/runner.hpp"

namespace lockstep::drbdadm {

// Moves the secret into the environment, unless the program is the drbdsetup of drbd-utils.
run_request with_hidden_secret(run_request what);

command_words with_masked_secret(command_words words);

} // namespace lockstep::drbdadm
