// A connection between two mirrors, in clear text or with the fewest OpenSSL calls that TLS needs.
#pragma once

#include <openssl/ssl.h>
#include <sys/uio.h>

#include <memory>
#include <vector>

#include "kernel/base/bytes.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::bench {

class peer_link {
public:
    owned_fd socket;

    // Blocks for the handshake. The key is public, so this only costs what TLS costs.
    void start_tls(bool is_client);
    // Blocks until the socket has taken all; empties `parts`.
    void send(std::vector<iovec>& parts);
    // Replaces the received bytes by their plaintext, and returns its size.
    std::size_t decrypt(byte_span buffer, std::size_t received);

private:
    std::shared_ptr<SSL> ssl_;
    std::vector<std::byte> gathered_;
};

} // namespace lockstep::bench
