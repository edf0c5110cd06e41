// Who sees to the role of this node in one resource: pair_arbiter for a pair, else
// mesh_arbiter.
#pragma once

#include <cstdint>

#include "daemon/arbiter/resource_ports.hpp"

namespace lockstep::arbiter {

class role_arbiter {
public:
    virtual ~role_arbiter() = default;

    virtual void engine(const engine_facts& now) = 0;
    virtual void record_committed() = 0;
    virtual void view_moved() = 0;
    // Our last proposal is void, or is the record now, which is not committed yet.
    virtual void judged(bool accepted) = 0;
    virtual void promoted(bool done) = 0;
    virtual void fenced(node_id node, bool done) = 0;
    virtual void timer() = 0;
    // This node is to be primary, as the placement says or, `by_hand`, a person; or is not any
    // more.
    virtual void want_primary(bool wanted, bool by_hand) = 0;
    // The daemon itself demotes the engine, which is no wish of a person's; or could not do it.
    virtual void steps_down(bool begun) = 0;
    // It demotes the engine because a person has asked it to.
    virtual void steps_down_by_hand() = 0;
    // The engine has done what it was told to by demote_with_errors.
    virtual void demoted() = 0;
    // The same of drop_link and disconnect, or it could not do it.
    virtual void link_dropped() = 0;
    // A Primary that waits for a majority is not to wait any longer: whoever waits for it gets
    // errors.
    virtual void abandon() = 0;
    // This node leaves its peer, or stays with it.
    virtual void part(bool wanted) = 0;
    virtual void configure(const resource_settings& settings) = 0; // of the same resource

    // What this node waits for before it is primary, or before its writes go on: the first of them.
    enum class reason : std::uint8_t {
        nothing,
        not_wanted,
        no_engine,
        no_majority,        // or its record is not committed yet
        other_primary,      // in the view
        link_shows_primary, // whatever the record says
        not_in_sync,        // the record is without this node
        disk,               // that of the engine is not UpToDate
        link,               // is to be dropped first
        commit,             // of what was proposed
        lease,              // that of the primary before may not have run out
        promotion,          // the engine is at it
        outdating,          // the peer is asked to
        fencing,            // the device is at work
        peer_data,          // the peer may have more than this node, which has been off
        no_quorum,          // by the count of the engine
    };
    virtual reason waits_for() const = 0;
    // It was told to promote the engine, and that has not ended: the device may not be there yet.
    virtual bool is_promoting() const = 0;
    // The record is about to lose this node as its Primary, with a hold if a person has demoted it.
    virtual bool is_resigning() const = 0;
    // Its disk has what was flushed, and that is enough once the peer has lost its power, too.
    virtual bool may_follow_peer() const = 0;
};

} // namespace lockstep::arbiter
