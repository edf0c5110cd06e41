// Takes the place of node_daemon while the stored state does not fit corosync's nodes. It neither
// votes nor commands an engine, and answers requests with the reason.
#pragma once

#include <memory>
#include <string>

#include "daemon/arbiter/record.hpp"
#include "daemon/base/log/log.hpp"
#include "daemon/cluster/corosync/settings_reader.hpp"
#include "daemon/lockstepd/control/server.hpp"

namespace lockstep::daemon {

class blocked_daemon final : control_user {
public:
    static result<std::unique_ptr<blocked_daemon>> start(qb_loop_t* loop, const error& conflict,
                                                         const corosync::cluster_settings& cluster,
                                                         const arbiter::ledger_state& state);

    const std::string& reason() const { return reason_; }

private:
    blocked_daemon() = default;

    void asked(client_number who, const request& what) override;
    void left(client_number /*who*/) override {}
    void problem(const std::string& what) override { log_error(what); }

    std::string reason_;
    std::string status_;
    std::unique_ptr<control_server> server_;
};

} // namespace lockstep::daemon
