// Asks lockstepd for its status again and again, while the caller does something else.
#pragma once

#include <future>
#include <memory>
#include <optional>

#include "daemon/outlook/cluster_status.hpp"

namespace lockstep::monitoring {

class cluster_watch {
public:
    cluster_watch();

    void ask();
    // After ask(). None: no daemon runs, or it has not answered within two seconds.
    std::optional<daemon::cluster_status> answer();

private:
    class conversation;

    // By a thread that can be left behind, and by one at a time: libqb waits for ever when it
    // connects to a daemon that stands still.
    std::shared_ptr<conversation> with_;
    std::future<std::optional<daemon::cluster_status>> asked_;
};

} // namespace lockstep::monitoring
