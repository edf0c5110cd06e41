// Tells a service address from an address that the node has for itself.
//
// The kernel does not say who has added an address. So lockstepd claims the address of each step,
// by a file in the runtime directory, at a moment when the node does not have it. An address that
// is present without a claim is the node's own: no step starts, expires or removes it.
#pragma once

#include <set>
#include <string>

#include "daemon/base/loop/timer.hpp"
#include "daemon/config/service_settings.hpp"

namespace lockstep::services {

// lockstep-address uses the same file as its lock.
std::string claim_file(const std::string& address);
bool is_claimed(const std::string& address);
// Both are false if the kernel's list cannot be read at present.
bool is_absent(const std::string& address);
bool is_present(const std::string& address);

// Fails if a node has the address for itself, as far as this node knows.
result<> check_owner(const service_address& address);
// Fails if this node's interfaces have no place for the address.
result<> check_interface(const service_address& address);

class address_claims {
public:
    explicit address_claims(qb_loop_t* loop) : again_(loop, [this] { release_unused(); }) {}

    // `configured`: the addresses of all steps. `served`: those of the resources that the record
    // places on this node, which a lockstepd before 0.3.0 may have started without a claim.
    void follow(std::set<std::string> configured, const std::set<std::string>& served);

private:
    void release_unused();

    std::set<std::string> configured_;
    daemon::loop_timer again_; // while the address of a removed step is still in use
};

} // namespace lockstep::services
