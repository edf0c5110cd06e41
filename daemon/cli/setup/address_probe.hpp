// Asks the local network whether a host has an address, by ARP or neighbour discovery.
#pragma once

#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::setup {

// Fails if another host answers within a second. It passes if this node cannot ask: for lack of
// privileges, or of such an Ethernet interface. No host learns a new place for the address.
result<> check_nobody_answers(const std::string& address, const std::string& interface);

} // namespace lockstep::setup
