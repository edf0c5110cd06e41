// The members of corosync's process group whose daemons make progress. Sans I/O.
//
// Corosync keeps a hung process in the group, where it would block each new view. Any member may
// broadcast its exclusion, and the next message of the excluded daemon readmits it. All members see
// both events at the same place in corosync's order, so the ledger takes them for configurations.
//
// Silence is counted in our own delivered heartbeats. A daemon that stood still itself, or whose
// corosync did, therefore blames nobody else.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "daemon/supervision/messages.hpp"

namespace lockstep::supervision {

constexpr instant heartbeat_interval = 500 * millisecond;

class responsive_group {
public:
    struct hooks {
        std::function<void(const message&)> broadcast;
        std::function<void(const node_set&)> configured; // empty: this daemon is no member
    };

    responsive_group(node_id self, instant corosync_limit, hooks calls);

    // From corosync; empty: this daemon is not in the group.
    void configured(const node_set& joined);
    // Before each message is handled.
    void heard(node_id from);
    void announced(node_id from, std::uint8_t newest_format);
    void received(node_id from, const message& what);
    // Once per heartbeat_interval.
    void beat(instant now = 0);
    void set_corosync_limit(instant limit) { corosync_limit_ = limit; }

    node_set members() const;
    const node_set& silent() const { return excluded_; }
    bool corosync_is_stalled() const;

private:
    bool has_old_member() const;

    const node_id self_;
    instant corosync_limit_;
    const hooks calls_;
    node_set joined_;
    node_set excluded_;
    node_set old_; // they know neither heartbeats nor exclusions
    std::map<node_id, unsigned> missed_beats_;
    unsigned beats_undelivered_ = 0;
};

} // namespace lockstep::supervision
