// Does what was decided. What that does to the node goes through a seam, behind which tests record.
#pragma once

#include <chrono>
#include <string>

#include "daemon/base/process/child_process.hpp"
#include "daemon/handlers/notice.hpp"
#include "daemon/handlers/plan.hpp"
#include "daemon/handlers/reset.hpp"

namespace lockstep::handlers {

class node_ports {
public:
    virtual ~node_ports() = default;
    // Waits for its end.
    virtual daemon::child_end run(const daemon::program& what) = 0;
    // lockstepd is to look at the resource's record.
    virtual result<> look(const std::string& resource, std::chrono::seconds limit) = 0;
    // Returns only if it failed.
    virtual error reset(reset_kind how) = 0;
    virtual void log(bool alarming, const std::string& line) = 0;
};

// The exit code for the engine: 0, or 1 if it is refused. Where it asks for no leave, 1 also says
// that something failed, which it logs.
int carry_out(const plan& what, const occasion& at, node_ports& node);

} // namespace lockstep::handlers
