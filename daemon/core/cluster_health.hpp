// The health of all nodes. It completes the findings of this node's probes to its report, exchanges
// the reports with the other daemons, and passes what they say to the resources. Sans I/O.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "daemon/core/events.hpp"
#include "daemon/resource/local_resources.hpp"
#include "daemon/supervision/recent_faults.hpp"

namespace lockstep::daemon {

// Whether a node could be fenced is the answer of the other online nodes, which would do it.
struct fencing_outlook {
    bool is_complete = false; // there are survivors, and each has answered
    bool has_means = false;   // each survivor that has answered has a device or a method
    std::set<std::string> pacemaker_devices{}; // of all survivors, which may share one level
};

class cluster_health {
public:
    cluster_health(node_situation& node, const local_resources& resources,
                   const std::set<std::string>& maintenance);

    // Before the arbiter gets the new members.
    void members_changed(const node_set& members);
    void corosync_changed(const events::corosync_changed& now) { corosync_ = now; }
    void probed(const events::probed& found);
    void received(node_id from, const supervision::node_health& what);
    // Passes on what has changed, without waiting for the next probes.
    void publish();
    // A new group gets the report once it has agreed on a format.
    void tell_new_group();

    // The last report of each node, also of those that have left.
    const std::map<node_id, supervision::node_health>& reports() const { return reports_; }
    const events::corosync_changed& corosync() const { return corosync_; }
    // With those that have ended a moment ago.
    std::vector<supervision::node_fault> faults() const;
    // This node's if it has a replica, or else that of any member. Null: no member has reported
    // one.
    const supervision::takeover_outlook* outlook_of(const std::string& resource) const;
    fencing_outlook fencing_of(node_id target) const;

private:
    void pass_on_probes();
    void report_health();
    supervision::node_health own_health() const;
    std::vector<supervision::node_fault> suspected_faults() const;
    std::vector<supervision::node_fault> present_faults() const;
    void remember_faults();
    void time_replication_faults();

    node_situation& node_;
    const local_resources& resources_;
    const std::set<std::string>& maintenance_;
    events::corosync_changed corosync_;
    events::probed found_; // with the last `health` that was due
    std::map<node_id, supervision::node_health> reports_;
    bool is_told_ = false; // the group knows our report
    std::map<std::pair<node_id, std::string>, arbiter::instant> disconnected_since_;
    supervision::recent_faults recent_;
    arbiter::instant remembers_from_ = arbiter::never; // see remember_faults()
};

} // namespace lockstep::daemon
