// The programs that are connected to lockstepd, by whichever listener.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "agent/daemon_client/request.hpp"

namespace lockstep::daemon {

using client_number = std::uint64_t; // never given twice

class control_user {
public:
    virtual ~control_user() = default;
    // Is to be answered once, at any time.
    virtual void asked(client_number who, const request& what) = 0;
    // Whoever asked has gone: an answer is not waited for any more.
    virtual void left(client_number who) = 0;
    virtual void problem(const std::string& what) = 0;
};

class control_clients {
public:
    using sender = std::function<void(const std::string&)>;

    explicit control_clients(control_user& user) : user_(user) {}

    client_number connected(sender send);
    void received(client_number from, std::string_view text);
    void disconnected(client_number who);
    // To one that has left: nothing.
    void reply(client_number to, const answer& what);
    // The user hears of no client any more.
    void forget_all() { senders_.clear(); }

private:
    control_user& user_;
    client_number last_ = 0;
    std::map<client_number, sender> senders_;
};

} // namespace lockstep::daemon
