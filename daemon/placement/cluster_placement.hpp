// Keeps the plan of the cluster current with the records and the reports. Sans I/O.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "daemon/arbiter/ledger.hpp"
#include "daemon/placement/plan.hpp"
#include "daemon/placement/reports.hpp"

namespace lockstep::daemon {

class cluster_placement {
public:
    cluster_placement(const arbiter::ledger& book, const placement::reports& reports)
        : book_(book), reports_(reports) {}

    // Whether a resource of this node is placed at all depends on this node's settings alone.
    void set_own_rules(const std::string& resource, const arbiter::placement_rules& rules);
    void forget(const std::string& resource);

    // References are valid until the next message or change of the rules.
    const placement::cluster_input& input() const;
    const placement::plan& plan() const;
    const placement::decision& of(const std::string& resource) const;
    // Some resource has a relation or is spread, so one decision may depend on another.
    bool has_joint_decisions() const;
    // A stopped resource can run on some nodes, and its engine is still starting on another. The
    // spread counts it on the former, so it may yet change.
    bool awaits_engines() const;
    // False while a member is too old for relations. They have no effect then.
    bool follows_relations() const;
    // The resources whose decision has changed since the last call, if decisions are joint.
    std::vector<std::string> take_changes();

private:
    using revision = std::tuple<std::uint64_t, std::uint64_t, std::uint64_t>;

    revision present_revision() const;
    void update() const;
    const placement::decision& decide_alone(const std::string& resource) const;
    bool is_partly_started(const placement::resource_input& resource) const;
    placement::resource_input input_of(const std::string& name,
                                       const arbiter::resource_record& record) const;

    const arbiter::ledger& book_;
    const placement::reports& reports_;
    std::map<std::string, arbiter::placement_rules> own_rules_;
    std::uint64_t rules_revision_ = 0;

    // A cache of the pure function.
    mutable std::optional<revision> planned_at_;
    mutable placement::cluster_input input_;
    mutable placement::plan plan_;
    mutable bool is_joint_ = false;
    mutable bool awaits_engines_ = false;
    // Without joint rules a message costs the decision about its own resources, not the whole plan.
    mutable std::map<std::string, std::pair<std::optional<revision>, placement::decision>> alone_;

    std::optional<revision> taken_at_;
    placement::plan taken_;
    bool awaited_engines_ = false;
};

} // namespace lockstep::daemon
