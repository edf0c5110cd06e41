// What drbd.conf says of a resource, typed.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/config/tree.hpp"
#include "kernel/options/options.hpp"

namespace lockstep::doctor {

options::net_options net_options_of(const config::resource& resource);
options::protocol weakest_protocol_of(const config::resource& resource);
// The weakest policy of its volumes.
options::fencing fencing_of(const config::resource& resource);

// The command of a handler; empty: there is none.
std::string handler_of(const config::resource& resource, std::string_view name);

// As crm-fence-peer.sh has them, with the defaults where the command says nothing of them.
struct patience {
    std::chrono::seconds for_peer{90}; // to be turned off
    std::chrono::seconds for_cluster{20};
};
patience patience_of(const std::string& command);

// Each host with its section in drbd.conf; those by address have no name.
std::vector<const config::host_section*> named_hosts(const config::resource& resource);

} // namespace lockstep::doctor
