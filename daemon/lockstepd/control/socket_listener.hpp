// The daemon's end of the control socket; see socket.hpp.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "daemon/base/loop/descriptor.hpp"
#include "daemon/base/loop/timer.hpp"
#include "daemon/lockstepd/control/clients.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

class socket_listener {
public:
    static result<std::unique_ptr<socket_listener>> open(qb_loop_t* loop, control_clients& clients);
    ~socket_listener();
    socket_listener(const socket_listener&) = delete;
    socket_listener& operator=(const socket_listener&) = delete;

private:
    struct connection {
        std::unique_ptr<watched_descriptor> socket;
        std::string input;
        std::string output;
    };

    socket_listener(qb_loop_t* loop, control_clients& clients, owned_fd lock, owned_fd socket);
    void watch();
    void accept();
    void serve(client_number who);
    static void send(connection& to, const std::string& line);
    static void flush(connection& to);

    qb_loop_t* const loop_;
    control_clients& clients_;
    owned_fd lock_; // of the directory
    owned_fd socket_;
    loop_watch watch_;
    loop_timer watch_again_;
    std::map<client_number, std::unique_ptr<connection>> connections_;
};

} // namespace lockstep::daemon
