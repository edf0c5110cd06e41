#include "daemon/cli/invitation/listener.hpp"

#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/rand.h>
#include <poll.h>

#include <algorithm>
#include <cerrno>
#include <ctime>

#include <fmt/format.h>

namespace lockstep::invitation {

static result<owned_fd> listen_at(const std::string& address, std::uint16_t port) {
    addrinfo hints = {};
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (::getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &found) != 0) {
        return fail("this is no IP address", address);
    }
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owned(found, ::freeaddrinfo);
    owned_fd socket(::socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const int yes = 1;
    const int silent_for_s = 10; // a connection that sends nothing holds up no other
    ::setsockopt(socket.get(), IPPROTO_TCP, TCP_DEFER_ACCEPT, &silent_for_s, sizeof silent_for_s);
    if (::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) != 0 ||
        ::bind(socket.get(), found->ai_addr, found->ai_addrlen) != 0 ||
        ::listen(socket.get(), 16) != 0) {
        return fail_errno(errno, "cannot wait for other nodes there", address);
    }
    return socket;
}

// The daemons of other nodes connect to this port to see whether the node is on, and send nothing.
static bool has_sent_something(const owned_fd& socket) {
    pollfd readable{socket.get(), POLLIN, 0};
    ::poll(&readable, 1, 1000);
    char first = 0;
    return ::recv(socket.get(), &first, 1, MSG_PEEK) > 0;
}

result<listener> listener::open(const std::string& address) {
    return listen_at(address, usual_port)
        .or_else([&address](const error&) { return listen_at(address, 0); })
        .map([&address](owned_fd&& socket) {
            sockaddr_in6 bound = {}; // both families have the port at the same place
            socklen_t size = sizeof bound;
            ::getsockname(socket.get(), reinterpret_cast<sockaddr*>(&bound), &size);
            return listener(std::move(socket), address, ntohs(bound.sin6_port));
        });
}

result<token> listener::invite(const std::string& node, std::chrono::seconds valid_for) {
    token made{
        address_, port_, {}, static_cast<std::uint32_t>(std::time(nullptr) + valid_for.count())};
    if (RAND_priv_bytes(made.secret.data(), static_cast<int>(made.secret.size())) != 1) {
        return fail("OpenSSL cannot create a secret: " + tls::take_error());
    }
    issued_.push_back({node, made, std::chrono::steady_clock::now() + valid_for});
    return made;
}

void listener::use_up(const guest& who) {
    for (issued& each : issued_) {
        each.is_used |= each.its.identity() == who.identity;
    }
}

bool listener::has_valid_invitation() const {
    return std::ranges::any_of(issued_, [](const issued& each) {
        return !each.is_used && std::chrono::steady_clock::now() < each.expires;
    });
}

result<std::optional<guest>> listener::accept(std::chrono::milliseconds limit) {
    pollfd readable{socket_.get(), POLLIN, 0};
    ::poll(&readable, 1, static_cast<int>(limit.count()));
    owned_fd socket(::accept4(socket_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!socket.valid() || !has_sent_something(socket)) {
        return std::nullopt;
    }
    // A client may offer several identities. The handshake uses the first that has a key.
    const issued* used = nullptr;
    auto link =
        channel::accept(std::move(socket), [&](const std::string& identity) -> const token* {
            for (const issued& each : issued_) {
                if (each.its.identity() == identity && (used == nullptr || used == &each)) {
                    used = &each;
                    return &each.its;
                }
            }
            return nullptr;
        });
    if (!link || used == nullptr) {
        return fail("a connection without a valid invitation was refused");
    }
    if (used->is_used || std::chrono::steady_clock::now() >= used->expires) {
        const error why{fmt::format("the invitation of {} {}", used->node,
                                    used->is_used ? "has been used already" : "has expired"),
                        {},
                        "repeat the command that has printed it"};
        link->refuse(why.text());
        return fail(why.what);
    }
    return guest{used->node, used->its.identity(), *std::move(link)};
}

} // namespace lockstep::invitation
