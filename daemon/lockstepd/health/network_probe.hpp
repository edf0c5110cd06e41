// Probes of the network that never wait.
#pragma once

#include <sys/socket.h>

#include <array>
#include <cstdint>
#include <string>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::probes {

// Whether the kernel of a node answers on corosync's port. That tells a stopped corosync from a
// lost network. A firewall may drop the TCP probe, but must let the UDP one pass, which is refused
// while corosync does not run.
class host_probe {
public:
    // Resolves the name, which may block.
    host_probe(const std::string& host, std::uint16_t port);

    // Returns whether the previous probes were answered, and sends new ones.
    bool poll();
    void stop() { sockets_ = {}; }

private:
    sockaddr_storage address_ = {};
    socklen_t address_size_ = 0;
    std::array<owned_fd, 2> sockets_;
};

} // namespace lockstep::probes
