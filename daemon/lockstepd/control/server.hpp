// The end of lockstepd to which programs of this node connect. Root only.
#pragma once

#include <memory>

#include "daemon/lockstepd/control/clients.hpp"
#include "daemon/lockstepd/control/legacy_listener.hpp"
#include "daemon/lockstepd/control/socket_listener.hpp"

namespace lockstep::daemon {

class control_server {
public:
    // One at a time on a node. Requests reach the user from the loop only.
    static result<std::unique_ptr<control_server>> open(qb_loop_t* loop, control_user& user);
    ~control_server() { clients_.forget_all(); }
    control_server(const control_server&) = delete;
    control_server& operator=(const control_server&) = delete;

    // To one that has left: nothing.
    void reply(client_number to, const answer& what) { clients_.reply(to, what); }

private:
    explicit control_server(control_user& user) : clients_(user) {}

    control_clients clients_;
    std::unique_ptr<socket_listener> listener_;
    std::unique_ptr<legacy_listener> legacy_;
};

} // namespace lockstep::daemon
