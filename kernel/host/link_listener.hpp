// The listening sockets of a link. Links with the same local address share one socket.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kernel/base/owned_fd.hpp"
#include "kernel/host/event_loop.hpp"
#include "kernel/host/socket_address.hpp"

namespace lockstep::host {

class link_listener {
public:
    class user {
    public:
        virtual ~user() = default;
        // Sets the options that accepted sockets inherit.
        virtual void prepare(int socket) const = 0;
        // Takes the socket and returns true if the connection is from this link's peer.
        virtual bool claim(const std::string& local, const sockaddr_storage& from,
                           owned_fd& socket) = 0;
        virtual void unclaimed(const sockaddr_storage& from) = 0;
        virtual void cannot_listen(const error& why) = 0;
    };

    link_listener(event_loop& loop, user& link);
    // sweep() must have returned true.
    ~link_listener();
    link_listener(const link_listener&) = delete;
    link_listener& operator=(const link_listener&) = delete;

    // Both are stopped before either is destroyed.
    void share_with(link_listener& other);
    bool is_shared() const { return group_.size() > 1; }

    // An address that is busy or missing is tried again each second.
    void start(std::vector<socket_address> addresses);
    void stop();
    bool is_started() const { return !addresses_.empty(); }
    const std::optional<error>& obstacle() const { return obstacle_; }
    // Frees the sockets that the kernel has released. True if none is left.
    bool sweep();

private:
    struct port;
    struct retry_timer : timer {
        explicit retry_timer(link_listener& owner)
            : timer([](timer& self) { static_cast<retry_timer&>(self).of.listen(); }), of(owner) {}
        link_listener& of;
    };

    void listen();
    result<> listen_at(const socket_address& at);
    result<owned_fd> listening_socket(const socket_address& at) const;
    bool is_needed(const port& one) const;
    void accepted(const port& at, owned_fd socket);

    event_loop& loop_;
    user& link_;
    std::vector<link_listener*> group_{this};
    std::vector<socket_address> addresses_;
    std::vector<std::unique_ptr<port>> ports_;
    std::optional<error> obstacle_; // of the last attempt
    retry_timer retry_{*this};
};

} // namespace lockstep::host
