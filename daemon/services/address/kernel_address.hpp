// An IP address of a local interface. Netlink changes it, because starting `ip` needs memory and
// the system disk.
#pragma once

#include <array>
#include <chrono>
#include <string>

#include "kernel/base/error.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

class kernel_address {
public:
    kernel_address(const std::string& text, unsigned prefix, std::string interface);

    bool is_present() const;
    // IPv6 looks for a duplicate first.
    bool is_tentative() const;
    // Adds the address if it is missing. An IPv6 address is deprecated, so that the kernel does not
    // choose it as a source.
    result<> set_lifetime(std::chrono::seconds lifetime);
    // Adds it again behind the other addresses of its subnet. Connections go on. The interface must
    // have promote_secondaries, or the kernel deletes those addresses.
    result<> move_to_end(std::chrono::seconds lifetime);

private:
    std::size_t size() const;

    int family_;
    std::array<std::byte, 16> bytes_{};
    unsigned prefix_;
    std::string interface_;
    owned_fd netlink_;
};

} // namespace lockstep::daemon
