#include "daemon/cli/invitation/channel.hpp"

#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <ctime>

#include <fmt/format.h>

namespace lockstep::invitation {

namespace {

using std::chrono::seconds;
using std::chrono::steady_clock;

// The listener serves one connection at a time, so a stranger's must not take long.
constexpr seconds accept_limit{5};
constexpr seconds connect_limit{120};
constexpr seconds send_limit{60};

bool await_socket(int socket, short events, steady_clock::time_point until) {
    for (pollfd wanted{socket, events, 0}; steady_clock::now() < until;) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - steady_clock::now());
        if (::poll(&wanted, 1, std::max(static_cast<int>(left.count()), 0)) == 1) {
            return true;
        }
    }
    return false;
}

const token* token_of(SSL* ssl, const char* identity) {
    return (*static_cast<const channel::token_finder*>(SSL_get_app_data(ssl)))(identity);
}

unsigned give_key(const token* from, unsigned char* key, unsigned bytes_max) {
    if (from == nullptr || bytes_max < from->secret.size()) {
        return 0;
    }
    std::memcpy(key, from->secret.data(), from->secret.size());
    return static_cast<unsigned>(from->secret.size());
}

unsigned key_of_client(SSL* ssl, const char*, char* identity, unsigned identity_bytes_max,
                       unsigned char* key, unsigned bytes_max) {
    const token* const own = token_of(ssl, "");
    identity[own->identity().copy(identity, identity_bytes_max - 1)] = '\0';
    return give_key(own, key, bytes_max);
}

unsigned key_of_server(SSL* ssl, const char* identity, unsigned char* key, unsigned bytes_max) {
    return give_key(token_of(ssl, identity), key, bytes_max);
}

result<owned_fd> connect_socket(const token& to) {
    addrinfo hints = {};
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (::getaddrinfo(to.address.c_str(), std::to_string(to.port).c_str(), &hints, &found) != 0) {
        return fail("this is no address");
    }
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owned(found, ::freeaddrinfo);
    owned_fd socket(::socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    int code = ::connect(socket.get(), found->ai_addr, found->ai_addrlen) == 0 ? 0 : errno;
    if (socklen_t size = sizeof code; code == EINPROGRESS) {
        code = ETIMEDOUT;
        if (await_socket(socket.get(), POLLOUT, steady_clock::now() + seconds(15))) {
            ::getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &code, &size);
        }
    }
    if (code == 0) {
        return socket;
    }
    if (std::time(nullptr) > to.expires) {
        return fail("the invitation has expired", {}, "repeat the command that has printed it");
    }
    return fail_errno(code, "nothing waits for this invitation", {},
                      "it works once, and only while the command that has printed it waits. If "
                      "that command still waits, let the firewall pass this TCP port");
}

} // namespace

// A certificate cannot stand in for the key, because the context trusts none.
channel::channel(owned_fd socket, bool is_client) : socket_(std::move(socket)) {
    const tls::owned<SSL_CTX> context(SSL_CTX_new(TLS_method()));
    if (!context || SSL_CTX_set_min_proto_version(context.get(), TLS1_3_VERSION) != 1 ||
        SSL_CTX_set_ciphersuites(context.get(), "TLS_AES_128_GCM_SHA256") != 1) {
        return;
    }
    SSL_CTX_set_num_tickets(context.get(), 0);
    SSL_CTX_set_verify(context.get(), is_client ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
    is_client ? SSL_CTX_set_psk_client_callback(context.get(), key_of_client)
              : SSL_CTX_set_psk_server_callback(context.get(), key_of_server);
    ssl_.reset(SSL_new(context.get()));
    if (ssl_) {
        SSL_set_fd(ssl_.get(), socket_.get());
        is_client ? SSL_set_connect_state(ssl_.get()) : SSL_set_accept_state(ssl_.get());
    }
}

result<channel> channel::connect(const token& with) {
    return connect_socket(with)
        .and_then([&with](owned_fd&& socket) -> result<channel> {
            channel made(std::move(socket), true);
            if (const auto done =
                    made.shake_hands([&with](const auto&) { return &with; }, connect_limit);
                !done) {
                return fail(fmt::format("the node there does not accept this invitation ({})",
                                        done.error().what),
                            {}, "paste the whole line, from the command that waits there now");
            }
            return made;
        })
        .map_error([&with](error why) {
            why.where = fmt::format("{} port {}", with.address, with.port);
            return why;
        });
}

result<channel> channel::accept(owned_fd socket, const token_finder& find) {
    channel made(std::move(socket), false);
    return made.shake_hands(find, accept_limit).map([&made] { return std::move(made); });
}

result<> channel::shake_hands(const token_finder& find, seconds limit) {
    if (!ssl_) {
        return fail("OpenSSL cannot be set up: " + tls::take_error());
    }
    token_finder own = find;
    SSL_set_app_data(ssl_.get(), &own);
    const auto done =
        complete([this] { return SSL_do_handshake(ssl_.get()); }, steady_clock::now() + limit);
    SSL_set_app_data(ssl_.get(), nullptr);
    return done.and_then([this](int) {
        return SSL_session_reused(ssl_.get()) == 1 ? result<>{} : fail("the secret was not used");
    });
}

// OpenSSL writes by write(2), which raises SIGPIPE on a closed connection.
result<int> channel::complete(const std::function<int()>& call, deadline until) const {
    for (;;) {
        ERR_clear_error();
        const auto before = std::signal(SIGPIPE, SIG_IGN);
        const int returned = call();
        std::signal(SIGPIPE, before);
        if (returned > 0) {
            return returned;
        }
        const int code = SSL_get_error(ssl_.get(), returned);
        if (code != SSL_ERROR_WANT_READ && code != SSL_ERROR_WANT_WRITE) {
            return fail(code == SSL_ERROR_SSL && SSL_is_init_finished(ssl_.get()) != 1 &&
                                SSL_session_reused(ssl_.get()) != 1
                            ? tls::take_error()
                            : "the other node has closed the connection");
        }
        if (!await_socket(socket_.get(), code == SSL_ERROR_WANT_READ ? POLLIN : POLLOUT, until)) {
            return fail("the other node has not answered in time");
        }
    }
}

result<> channel::send(const message& what) {
    const std::string bytes = encode(what);
    return complete(
               [&] { return SSL_write(ssl_.get(), bytes.data(), static_cast<int>(bytes.size())); },
               steady_clock::now() + send_limit)
        .map([](int) {});
}

result<std::string> channel::read(std::size_t bytes, deadline until) const {
    std::string made(bytes, '\0');
    for (std::size_t at = 0; at < bytes;) {
        const auto got = complete(
            [&] { return SSL_read(ssl_.get(), &made[at], static_cast<int>(bytes - at)); }, until);
        if (!got) {
            return tl::unexpected(got.error());
        }
        at += static_cast<std::size_t>(*got);
    }
    return made;
}

result<message> channel::receive(seconds limit) {
    const deadline until = steady_clock::now() + limit;
    return read(header_bytes, until).and_then(decode_header).and_then([&](const header& head) {
        return read(head.payload_bytes, until).and_then([&head](std::string&& payload) {
            return head.what == message::kind::refusal
                       ? fail(std::move(payload))
                       : result<message>({head.what, std::move(payload)});
        });
    });
}

result<std::string> channel::expect(message::kind wanted, seconds limit) {
    return receive(limit).and_then([wanted](message&& got) {
        return got.what == wanted ? result<std::string>(std::move(got.payload))
                                  : fail("the other node has sent an unexpected message", {},
                                         "install the same version of Lockstep on both");
    });
}

void channel::refuse(const std::string& why) {
    (void)send({message::kind::refusal, why});
}

} // namespace lockstep::invitation
