// The keys of a secured cluster. The first node creates them, and invitations carry them.
#pragma once

#include "daemon/cli/setup/plan.hpp"

namespace lockstep::setup {

constexpr const char* corosync_key = "/etc/corosync/authkey";

std::vector<command> commands_for_keys(const answers& wanted, const survey& here);
// An error if this node lacks a key that the first node must send.
result<> check_keys(const answers& wanted, const survey& here);
// The other nodes cannot have the resource yet, because they could not reach this one.
bool founds_secure_cluster(const answers& wanted, const survey& here);

} // namespace lockstep::setup
