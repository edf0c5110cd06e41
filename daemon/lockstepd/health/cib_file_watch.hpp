// Notices when Pacemaker has written its configuration to this node's disk. It does that for each
// change of the configuration, but not for a change of the status.
#pragma once

#include <functional>
#include <memory>
#include <utility>

#include "daemon/base/loop/descriptor.hpp"

namespace lockstep::probes {

class cib_file_watch {
public:
    cib_file_watch(qb_loop_t* loop, std::function<void()> written)
        : loop_(loop), written_(std::move(written)) {}

    // Starts the watch if necessary. False: Pacemaker is not installed.
    bool watch();

private:
    qb_loop_t* const loop_;
    const std::function<void()> written_;
    std::unique_ptr<daemon::watched_descriptor> events_;
};

} // namespace lockstep::probes
