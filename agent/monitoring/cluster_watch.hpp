// Asks lockstepd for its status again and again, while the caller does something else.
#pragma once

#include <optional>
#include <string>

#include "agent/daemon_client/client.hpp"
#include "agent/status/cluster_status.hpp"

namespace lockstep::monitoring {

class cluster_watch {
public:
    void ask();
    // After ask(). None: no daemon runs, or it has not answered within two seconds.
    std::optional<status::cluster_status> answer();

private:
    result<daemon::control_client> client_ = fail("not connected");
    std::string text_;
    std::optional<status::cluster_status> status_; // read from that
};

} // namespace lockstep::monitoring
