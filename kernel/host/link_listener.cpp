#include "kernel/host/link_listener.hpp"

#include <netinet/in.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "kernel/base/check.hpp"

namespace lockstep::host {

struct link_listener::port : completion {
    explicit port(link_listener& owner) : completion(ended), of(owner) {}

    void arm() {
        from_size = sizeof from;
        of.loop_.accept(*this, fd.get(), reinterpret_cast<sockaddr*>(&from), &from_size);
    }

    static void ended(completion& self, int result) {
        auto& own = static_cast<port&>(self);
        owned_fd socket(result >= 0 ? result : -1);
        if (own.closed) {
            own.fd.reset();
            return;
        }
        own.arm();
        if (socket.valid()) {
            own.of.accepted(own, std::move(socket));
        }
    }

    link_listener& of;
    owned_fd fd;
    std::string address;
    sockaddr_storage from = {};
    unsigned from_size = 0;
    bool closed = false;
};

link_listener::link_listener(event_loop& loop, user& link) : loop_(loop), link_(link) {}

link_listener::~link_listener() {
    LOCKSTEP_CHECK(ports_.empty());
}

void link_listener::share_with(link_listener& other) {
    group_.push_back(&other);
    other.group_.push_back(this);
}

result<owned_fd> link_listener::listening_socket(const socket_address& at) const {
    owned_fd socket(::socket(at.raw.ss_family, SOCK_STREAM | SOCK_CLOEXEC, IPPROTO_TCP));
    if (!socket.valid()) {
        return fail_errno(errno, "cannot make a TCP socket");
    }
    const int on = 1;
    ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    link_.prepare(socket.get());
    if (::bind(socket.get(), at.get(), at.size) != 0 || ::listen(socket.get(), 8) != 0) {
        const int error = errno;
        const std::string where = at.text();
        auto failure =
            error == EADDRINUSE
                ? fail("the port " + std::to_string(at.port) + " is in use by another program",
                       where, "find it with \"ss -ltnp\", or choose another port", 102)
                : fail_errno(error, "cannot listen", where,
                             "is this an address of this machine, and its interface up?");
        if (error != EADDRINUSE) {
            failure.value().code = 103;
        }
        return failure;
    }
    return socket;
}

result<> link_listener::listen_at(const socket_address& at) {
    for (const link_listener* each : group_) {
        if (std::ranges::any_of(each->ports_, [&at](const auto& one) {
                return !one->closed && one->address == at.text();
            })) {
            return {};
        }
    }
    return listening_socket(at).map([&](owned_fd socket) {
        ports_.push_back(std::make_unique<port>(*this));
        ports_.back()->fd = std::move(socket);
        ports_.back()->address = at.text();
        ports_.back()->arm();
    });
}

void link_listener::start(std::vector<socket_address> addresses) {
    addresses_ = std::move(addresses);
    listen();
}

void link_listener::listen() {
    const std::optional<error> before = std::exchange(obstacle_, std::nullopt);
    for (const socket_address& each : addresses_) {
        if (const result<> listens = listen_at(each); !listens) {
            obstacle_ = listens.error();
            loop_.set_timer(retry_, loop_.now() + second);
        }
    }
    if (obstacle_ && (!before || before->code != obstacle_->code)) {
        link_.cannot_listen(*obstacle_);
    }
}

bool link_listener::is_needed(const port& one) const {
    return std::ranges::any_of(group_, [&one](const link_listener* each) {
        return std::ranges::any_of(each->addresses_, [&one](const socket_address& at) {
            return at.text() == one.address;
        });
    });
}

void link_listener::stop() {
    loop_.clear_timer(retry_);
    obstacle_.reset();
    addresses_.clear();
    for (const link_listener* each : group_) {
        for (const auto& one : each->ports_) {
            if (!one->closed && !is_needed(*one)) {
                one->closed = true;
                // Ends its listening at once: the next one may bind before this is closed.
                ::shutdown(one->fd.get(), SHUT_RDWR);
                loop_.cancel(*one);
            }
        }
    }
}

void link_listener::accepted(const port& at, owned_fd socket) {
    for (const link_listener* each : group_) {
        if (each->link_.claim(at.address, at.from, socket)) {
            return;
        }
    }
    link_.unclaimed(at.from);
}

bool link_listener::sweep() {
    std::erase_if(ports_, [](const auto& one) { return !one->pending; });
    return ports_.empty();
}

} // namespace lockstep::host
