#include "daemon/lockstepd/health/network_probe.hpp"

#include <netdb.h>

#include <cerrno>
#include <cstring>

namespace lockstep::probes {

host_probe::host_probe(const std::string& host, std::uint16_t port) {
    addrinfo* found = nullptr;
    if (::getaddrinfo(host.c_str(), std::to_string(port).c_str(), nullptr, &found) == 0) {
        address_size_ = found->ai_addrlen;
        std::memcpy(&address_, found->ai_addr, address_size_);
        ::freeaddrinfo(found);
    }
}

bool host_probe::poll() {
    bool is_answered = address_size_ == 0; // a node that cannot be probed is not called lost
    for (const int type : {SOCK_STREAM, SOCK_DGRAM}) {
        owned_fd& probe = sockets_.at(type == SOCK_STREAM ? 0 : 1);
        int outcome = 0;
        socklen_t size = sizeof outcome;
        ::getsockopt(probe.get(), SOL_SOCKET, SO_ERROR, &outcome, &size);
        probe.reset(::socket(address_.ss_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
        if (::connect(probe.get(), reinterpret_cast<const sockaddr*>(&address_), address_size_) ==
            0) {
            ::send(probe.get(), "", 0, MSG_NOSIGNAL);
        } else if (errno == ECONNREFUSED) {
            outcome = errno;
        }
        is_answered |= outcome == ECONNREFUSED;
    }
    return is_answered;
}

} // namespace lockstep::probes
