// Asks lockstepd for its status again and again, while the caller does something else.
#pragma once

#include <optional>
#include <string>

#include "agent/daemon_client/client.hpp"
#include "agent/status/verdict.hpp"

namespace lockstep::drbdmon {

class cluster_watch {
public:
    void ask();
    // After ask(). It waits two seconds at most.
    status::daemon_answer answer();

private:
    result<daemon::control_client> client_ = fail("not connected");
    std::string text_;
    std::optional<status::cluster_status> status_; // read from that
};

} // namespace lockstep::drbdmon
