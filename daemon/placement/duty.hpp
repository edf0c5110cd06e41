// What a node has to do for one of its resources now. Pure: looked at anew after each event.
#pragma once

#include "daemon/placement/choice.hpp"

namespace lockstep::placement {

struct local_situation {
    node_id self = 0;
    choice chosen;
    bool is_barred = false; // see decision
    bool must_wait = false; // it is chosen, but may not be promoted yet
    bool majority = false;  // or it was lost only a moment ago
    bool decided = false;   // a committed record is at hand
    bool holds = false;     // and names this node as primary
    bool recorded = false;  // somebody has given the resource to the daemons (lockstep create)
    bool engine_primary = false;
    bool engine_connected = false;
    bool asked_to_promote = false; // by a person who waits for it
    bool asked_to_demote = false;  // likewise; or the node is about to leave
    bool leaves = false;           // the node is about to be switched off
    // The record still names this node, but will not. A node that wanted the role for that reason
    // would claim it again, and resign again, for ever.
    bool resigns = false;
    bool was_wanted = false; // as want_primary() was told last
    bool was_served = false; // its services were to run until now
};

struct duty {
    bool want_primary = false; // tell the arbiter so
    bool serve = false;        // the services are to run; else to be stopped
    bool demote = false;       // the engine, once they have stopped

    friend bool operator==(const duty&, const duty&) = default;
};

duty duty_of(const local_situation& now);

} // namespace lockstep::placement
