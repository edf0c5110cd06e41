// Turns nodes off, for certain: through Pacemaker's fencer where it runs and has a device for the
// node, else through fence agents of our own. Never through both for one loss.
//
// Who may be fenced, and when, is the arbiter's matter.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <qb/qbdefs.h>

#include <qb/qbloop.h>

#include "daemon/arbiter/record.hpp"
#include "daemon/fencing/facts.hpp"
#include "daemon/fencing/outcome.hpp"
#include "daemon/fencing/plan.hpp"

namespace lockstep::fencing {

using arbiter::node_id;
using arbiter::node_set;

class fencer {
public:
    struct hooks {
        std::function<void(const std::string&)> note; // for the log
        std::function<void(const std::string&)>
            problem; // for the log: somebody has to do something
        // Pacemaker has turned the node off by its own decision.
        std::function<void(node_id)> found_off;
    };

    // `stonith_client`: the program lockstep-stonith; empty: the one that is installed with this
    // one. `names`: of the nodes of the cluster, as corosync and Pacemaker know them. What in the
    // plan can't work is a problem() soon after: nothing is called before this returns.
    fencer(qb_loop_t* loop, plan settings, node_id self, std::map<node_id, std::string> names,
           hooks calls, std::string stonith_client = {});
    // Agents that are at work are killed, and nobody is told.
    ~fencer();

    // There is some way to fence it now; Pacemaker's devices come and go.
    bool has_device(node_id node) const;

    // `done` comes later, once, however long the devices take; who asks meanwhile for the same node
    // gets the same answer. Nodes do not wait for each other. It begins `after` that time, and the
    // delay of the node's plan: for whoever should not win where two nodes fence each other. Soon
    // after a failure it waits longer, up to a minute; soon after a success nothing is done again.
    void fence(node_id node, std::function<void(const outcome&)> done,
               std::chrono::milliseconds after = {});

    // The nodes that corosync has now; none while it is gone. A node that has joined is on again,
    // and a fencing of it that had not begun is given up.
    void members(const node_set& now);

    void check_devices_now();
    void look_for_pacemaker_devices();
    fencing_facts facts() const;
    const plan& settings() const;

private:
    struct parts;
    std::unique_ptr<parts> parts_;
};

} // namespace lockstep::fencing
