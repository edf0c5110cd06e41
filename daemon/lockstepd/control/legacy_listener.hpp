// libqb's IPC, by which the tools of earlier releases reach the daemon. Its socket has an abstract
// name, which any user can connect to or bind. The daemon therefore closes the connections of other
// users at once, and works without this listener while the name is taken.
#pragma once

#include <map>

#include "daemon/base/loop/timer.hpp"
#include "daemon/lockstepd/control/clients.hpp"

struct qb_ipcs_connection;
struct qb_ipcs_service;

namespace lockstep::daemon {

class legacy_listener {
public:
    // One at a time in a process, because libqb's callbacks have no context.
    legacy_listener(qb_loop_t* loop, control_clients& clients, control_user& user);
    ~legacy_listener();
    legacy_listener(const legacy_listener&) = delete;
    legacy_listener& operator=(const legacy_listener&) = delete;

private:
    struct callbacks;

    void listen();
    int publish(); // 0 or an errno value

    control_clients& clients_;
    control_user& user_;
    qb_ipcs_service* service_ = nullptr;
    std::map<qb_ipcs_connection*, client_number> numbers_;
    bool has_reported_ = false;
    loop_timer listen_again_;
};

} // namespace lockstep::daemon
