// What the daemon keeps across restarts besides the record: the history of failovers, which
// resources are in maintenance, and whose services have failed here.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "daemon/core/cluster_health.hpp"
#include "daemon/core/failover_timer.hpp"

namespace lockstep::daemon {

class node_notes {
public:
    node_notes(node_situation& node, const local_resources& resources,
               supervision::kept_notes kept);

    // After each change: records the failovers that have ended on this node, and tells the others.
    // Returns them. `unix_ms` is the present time.
    std::vector<supervision::failover> time_failovers(const cluster_health& health,
                                                      std::int64_t unix_ms);
    void note_failover(const supervision::failover& done);
    // After each change.
    void keep_doubts();
    // These two return whether the mark has changed.
    bool set_maintenance(const std::string& resource, bool is_on);
    bool follow_maintenance(const std::string& resource,
                            const std::map<node_id, supervision::node_health>& health);
    arbiter::instant save_due() const { return save_at_; }
    void save();

    const std::deque<supervision::failover>& history() const { return notes_.history; }
    const std::set<std::string>& maintenance() const { return notes_.maintenance; }

private:
    node_situation& node_;
    const local_resources& resources_;
    supervision::kept_notes notes_;
    arbiter::instant save_at_ = arbiter::never;
    std::map<std::string, supervision::failover_timer> failovers_;
};

} // namespace lockstep::daemon
