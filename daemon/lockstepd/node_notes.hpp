// What the daemon keeps across restarts besides the record: the history of failovers, which
// resources are in maintenance, and whose services have failed here.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "daemon/lockstepd/group_link.hpp"
#include "daemon/lockstepd/node_supervisor.hpp"
#include "daemon/supervision/failover_timer.hpp"

namespace lockstep::daemon {

class node_notes {
public:
    node_notes(const node_environment& env, local_resources& resources, group_link& group);

    // After each change: records the failovers that have ended on this node, and tells the others.
    // Returns them.
    std::vector<supervision::failover> time_failovers(const node_supervisor& supervisor);
    void note_failover(const supervision::failover& done);
    // After each change.
    void keep_doubts();
    // These two return whether the mark has changed.
    bool set_maintenance(const std::string& resource, bool is_on);
    bool follow_maintenance(const std::string& resource,
                            const std::map<node_id, supervision::node_health>& health);

    const std::deque<supervision::failover>& history() const { return notes_.history; }
    const std::set<std::string>& maintenance() const { return notes_.maintenance; }

private:
    void save_notes();

    const node_environment& env_;
    arbiter::arbiter& arbiter_;
    local_resources& resources_;
    group_link& group_;
    supervision::kept_notes notes_;
    loop_timer save_notes_;
    std::map<std::string, supervision::failover_timer> failovers_;
};

} // namespace lockstep::daemon
