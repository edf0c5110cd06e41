// Passes the events of this node's engines to its resources, to the handlers that only the daemon
// can call, and to the log.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "daemon/lockstepd/engines/event_stream.hpp"
#include "daemon/lockstepd/missing_handlers.hpp"
#include "daemon/lockstepd/node_configuration.hpp"

namespace lockstep::daemon {

class engine_listener final : engines::event_stream_user {
public:
    struct hooks {
        std::function<void()> reload; // an engine runs that the daemon does not know
        std::function<void()> heard;  // after any event
    };

    engine_listener(const node_environment& env, local_resources& resources,
                    const node_configuration& configuration, hooks calls);

    void majority_may_differ() { handlers_.members_changed(); }
    const engines::event_stream& events() const { return events_; }

private:
    void facts(const std::string& resource, const engines::engine_facts& now) override;
    void listed() override { resources_.engines_listed(); }
    void heard() override { calls_.heard(); }
    void gone(const std::string& resource) override { strangers_.erase(resource); }
    void disks_lost(const std::vector<engines::disk_loss>& what) override;
    void problem(const std::string& what) override;

    local_resources& resources_;
    const node_configuration& configuration_;
    const hooks calls_;
    std::set<std::string> strangers_; // engines of resources that no configuration names
    missing_handlers handlers_;
    engines::event_stream events_;
};

} // namespace lockstep::daemon
