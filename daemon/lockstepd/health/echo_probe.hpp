// Sends ICMP echo requests to one host and times the answers, without waiting for them.
#pragma once

#include <sys/socket.h>

#include <cstdint>
#include <string>
#include <vector>

#include "daemon/supervision/path_quality.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::probes {

class echo_probe {
public:
    // Resolves a name, which may block. Without an address or a raw socket there are no answers.
    explicit echo_probe(const std::string& host);

    void send(supervision::echo_batch batch);
    // The round trips of the last batch. The kernel's time stamps exclude a stall of this daemon.
    std::vector<arbiter::instant> collect();

private:
    bool is_ipv6() const { return address_.ss_family == AF_INET6; }

    sockaddr_storage address_ = {};
    socklen_t address_size_ = 0;
    owned_fd socket_;
    bool is_connected_ = false;
    std::uint16_t identifier_ = 0;
    std::uint16_t first_sequence_ = 0;
    std::vector<arbiter::instant> sent_at_; // of the last batch; 0: answered
};

} // namespace lockstep::probes
