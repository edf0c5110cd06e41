// Passes the events of this node's engines to the core, to the handlers that only the daemon
// can call, and to the log.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "daemon/base/log/log.hpp"
#include "daemon/lockstepd/engines/event_stream.hpp"
#include "daemon/lockstepd/environment.hpp"
#include "daemon/lockstepd/missing_handlers.hpp"

namespace lockstep::daemon {

class engine_listener final : engines::event_stream_user {
public:
    // `heard` is called after any event.
    engine_listener(const node_environment& env, std::function<void()> heard);

    void majority_may_differ() { handlers_.members_changed(); }
    const engines::event_stream& stream() const { return events_; }

private:
    void facts(const std::string& resource, const engines::engine_facts& now) override;
    void listed() override { env_.post(events::engines_listed{}); }
    void heard() override { heard_(); }
    void gone(const std::string& resource) override { strangers_.erase(resource); }
    void disks_lost(const std::vector<engines::disk_loss>& what) override;
    void problem(const std::string& what) override { log_error(what); }
    std::set<std::string> resources_with(const std::string& handler) const;

    const node_environment& env_;
    const std::function<void()> heard_;
    std::set<std::string> strangers_; // engines of resources that no configuration names
    missing_handlers handlers_;
    engines::event_stream events_;
};

} // namespace lockstep::daemon
