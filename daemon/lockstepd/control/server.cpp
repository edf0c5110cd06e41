#include "daemon/lockstepd/control/server.hpp"

#include <utility>

namespace lockstep::daemon {

result<std::unique_ptr<control_server>> control_server::open(qb_loop_t* loop, control_user& user) {
    std::unique_ptr<control_server> made(new control_server(user));
    auto listener = socket_listener::open(loop, made->clients_);
    if (!listener) {
        return tl::unexpected(listener.error());
    }
    made->listener_ = *std::move(listener);
    made->legacy_ = std::make_unique<legacy_listener>(loop, made->clients_, user);
    return made;
}

} // namespace lockstep::daemon
