// Orders the services of related resources on this node. It uses no reports, so the order also
// holds while this daemon is cut off. Sans I/O.
//
// The services of a resource run only while those of all that it is `with` are to run here. A
// resource that is to stop waits for those that are `with` it, and for those `after` it that are
// stopping too.
#pragma once

#include <map>
#include <set>
#include <string>

#include "daemon/placement/cluster_placement.hpp"

namespace lockstep::daemon {

class local_resource;

class local_relations {
public:
    explicit local_relations(const cluster_placement& plan) : plan_(plan) {}

    // After each change of the resource's settings.
    void enter(local_resource& resource);
    void remove(const std::string& resource);
    // After each of its events: has its neighbours look again if they may have to act.
    void follow(const local_resource& resource);
    // A record was committed, which may be a new request to move a group.
    void look_at_cancelled();

    // These return the name of a resource, or an empty string.
    std::string missing_parent(const local_resource& resource) const;
    std::string awaited(const local_resource& resource, bool has_run) const;
    // A dependent whose stop has failed comes first.
    const local_resource* stops_first(const local_resource& resource) const;
    // Another resource of its group, which has cancelled a move.
    const local_resource* cancelled_partner(const local_resource& resource) const;
    bool has_failed_parent(const local_resource& resource) const;
    bool has_dependents(const std::string& resource) const;

private:
    struct visible_state {
        bool wants_services = false;
        bool holds_services = false;
        bool runs = false;
        bool could_not_stop = false;

        bool operator==(const visible_state&) const = default;
    };
    struct entry {
        local_resource* resource = nullptr; // null: this node has no replica
        std::set<std::string> predecessors;
        std::set<std::string> dependents;
        std::optional<visible_state> seen;
    };

    local_resource* find(const std::string& name) const;
    void look_at(const std::set<std::string>& names) const;

    const cluster_placement& plan_;
    std::map<std::string, entry> all_;
    std::set<std::string> cancelled_;
};

} // namespace lockstep::daemon
