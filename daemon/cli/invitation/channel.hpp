// A connection by TLS 1.3, with the secret of an invitation as the pre-shared key. Neither side has
// a certificate, so the handshake succeeds only if both know the secret. Each call has a deadline.
#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "daemon/cli/invitation/message.hpp"
#include "daemon/cli/invitation/token.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/tls/pem.hpp"

namespace lockstep::invitation {

class channel {
public:
    // Null: there is no invitation with that identity.
    using token_finder = std::function<const token*(const std::string& identity)>;

    static result<channel> connect(const token& with);
    // `socket` does not block.
    static result<channel> accept(owned_fd socket, const token_finder& find);

    result<> send(const message& what);
    // A refusal is an error with its text.
    result<message> receive(std::chrono::seconds limit);
    // Any other kind is an error. It returns the payload.
    result<std::string> expect(message::kind wanted, std::chrono::seconds limit);
    // The other side may be gone, so this cannot fail.
    void refuse(const std::string& why);

private:
    using deadline = std::chrono::steady_clock::time_point;

    channel(owned_fd socket, bool is_client);
    result<> shake_hands(const token_finder& find, std::chrono::seconds limit);
    result<int> complete(const std::function<int()>& call, deadline until) const;
    result<std::string> read(std::size_t bytes, deadline until) const;

    owned_fd socket_;
    tls::owned<SSL> ssl_;
};

} // namespace lockstep::invitation
