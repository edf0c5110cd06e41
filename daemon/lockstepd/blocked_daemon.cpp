#include "daemon/lockstepd/blocked_daemon.hpp"

#include <utility>

#include <fmt/format.h>

#include "daemon/lockstepd/status.hpp"

namespace lockstep::daemon {

result<std::unique_ptr<blocked_daemon>>
blocked_daemon::start(qb_loop_t* loop, const error& conflict,
                      const corosync::cluster_settings& cluster,
                      const arbiter::ledger_state& state) {
    std::unique_ptr<blocked_daemon> made(new blocked_daemon);
    const supervision::fault fault{"configuration", "",
                                   "lockstepd does not vote or act, because " + conflict.what,
                                   conflict.remedy};
    made->reason_ = fmt::format("{}. {}", fault.text, fault.remedy);
    made->status_ = blocked_status_text(cluster, state, fault);
    control_user& user = *made;
    auto server = control_server::open(loop, user);
    if (!server) {
        return tl::unexpected(server.error());
    }
    made->server_ = *std::move(server);
    log_error(made->reason_);
    return made;
}

void blocked_daemon::asked(client_number who, const request& what) {
    switch (what.what) {
    case verb::status:
        server_->reply(who, {0, status_});
        return;
    case verb::log:
        server_->reply(who, {0, log_text()});
        return;
    case verb::fence_peer:
        return; // I/O stays frozen, and the handler asks again when this server closes
    default:
        server_->reply(who, {1, reason_});
    }
}

} // namespace lockstep::daemon
