// The resources of this node: which there are, the events that concern several of them, and what
// the other daemons are told. Sans I/O.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/resource/explain.hpp"
#include "daemon/resource/local_resource.hpp"

namespace lockstep::daemon {

class local_resources {
public:
    using by_name = std::map<std::string, std::unique_ptr<local_resource>>;

    explicit local_resources(node_situation& node) : node_(node) {}

    // --- which there are ---

    void serve(resource_terms terms); // a new one, or on other terms
    void serve_only(const std::set<std::string>& names);
    local_resource* find(const std::string& name);
    const by_name& all() const { return all_; }

    // --- what happens; first to the arbiter, if it is told as well ---

    void engine(const std::string& resource, const arbiter::engine_facts& now);
    void engines_listed(); // all that exist have been told of
    void committed(const std::string& resource);
    // The daemons of these nodes are here; none: nor is this one in their group.
    void configured(const node_set& members);
    // Only reports are told here.
    void received(node_id from, const arbiter::report& what);
    // Something was told to the arbiter, and a majority may be here by now, or gone.
    void majority_may_differ();
    // Of corosync, whose members come and go with their machines.
    void lost(const node_set& nodes);
    void timer();
    // Everything is looked at anew.
    void look();

    // The services that run go on until leave(). Any departure but `leaves` ends the shutdown.
    void begin_shutdown();
    void leave(departure how);
    void end_pauses_of_group(const std::string& resource);
    void forget(client_number who);

    // --- what is known ---

    const node_situation& node() const { return node_; }
    bool is_leaving() const { return node_.leaving != departure::none; }
    bool is_free() const;  // all of them are, except those of Pacemaker
    bool has_left() const; // likewise
    // Why resources stay here, once all others have moved (and left their peers, if they are to).
    std::string reasons_to_stay() const;
    // Whether this node would fence the other if that and the quorum device failed together.
    bool would_fence() const;
    bool is_serving() const;
    // For the other daemons: what they do not know yet; of a new group all. None: nothing.
    std::optional<arbiter::report> news();
    known_of_resource known_of(const std::string& resource) const;

private:
    void follow_plan();

    node_situation& node_;
    by_name all_;
    std::map<std::string, arbiter::report::entry> told_; // to the members of this group
    bool told_all_ = false;
    bool had_majority_ = false;
};

} // namespace lockstep::daemon
