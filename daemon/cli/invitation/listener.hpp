// Issues invitations, and accepts the connections of those who have one. It listens for as long as
// it exists.
#pragma once

#include <chrono>
#include <list>
#include <optional>
#include <string>

#include "daemon/cli/invitation/channel.hpp"

namespace lockstep::invitation {

// TCP, beside corosync's UDP port. If it is taken, the listener uses any other.
constexpr std::uint16_t usual_port = 5405;

struct guest {
    std::string node;
    std::string identity; // of its invitation
    channel link;
};

class listener {
public:
    static result<listener> open(const std::string& address);

    result<token> invite(const std::string& node, std::chrono::seconds valid_for);
    void use_up(const guest& who);
    bool has_valid_invitation() const;

    // None: nobody has connected within the limit. An error: somebody was turned away.
    result<std::optional<guest>> accept(std::chrono::milliseconds limit);

private:
    struct issued {
        std::string node;
        token its;
        std::chrono::steady_clock::time_point expires;
        bool is_used = false;
    };

    listener(owned_fd socket, std::string address, std::uint16_t port)
        : socket_(std::move(socket)), address_(std::move(address)), port_(port) {}

    owned_fd socket_;
    std::string address_;
    std::uint16_t port_;
    std::list<issued> issued_;
};

} // namespace lockstep::invitation
