// The keys of a secured cluster. The first node creates them, and the administrator copies them.
#pragma once

#include "daemon/cli/setup/plan.hpp"

namespace lockstep::setup {

std::vector<command> commands_for_keys(const answers& wanted, const survey& here);
// An error if this node lacks a key that the first node must send.
result<> check_keys(const answers& wanted, const survey& here);
// Lines for the administrator of the first node; empty elsewhere.
std::string how_to_copy_keys(const answers& wanted, const survey& here);

} // namespace lockstep::setup
