// A resource with more than two hosts, as the daemon of one of them sees to it. Sans I/O.
//
// Its engines keep the data safe by their own quorum, and no write waits for the record. That
// follows what they say, and decides which node the daemons promote and where services run: a
// node needs the consent of both.
#pragma once

#include <optional>

#include "daemon/arbiter/role_arbiter.hpp"
#include "daemon/arbiter/role_change.hpp"

namespace lockstep::arbiter {

class mesh_arbiter final : public role_arbiter {
public:
    mesh_arbiter(resource_settings settings, resource_ports& ports);

    void engine(const engine_facts& now) override;
    void record_committed() override;
    void view_moved() override;
    void judged(bool accepted) override;
    void promoted(bool done) override;
    void fenced(node_id node, bool done) override;
    void timer() override;
    void want_primary(bool wanted, bool by_hand) override;
    void steps_down(bool begun) override;
    void steps_down_by_hand() override { asked_to_step_down_ = true; }
    void demoted() override;
    void link_dropped() override;
    void abandon() override;
    void part(bool wanted) override;
    void configure(const resource_settings& settings) override;

    reason waits_for() const override { return waits_for_; }
    bool is_promoting() const override { return role_.is_commanded(); }
    bool is_resigning() const override {
        return role_.is_demoted_by_hand() || (proposed_ && proposed_resignation_);
    }
    bool may_follow_peer() const override { return false; }

private:
    void check_invariants() const;
    void look();
    reason next_step();
    void keep_links();
    void isolate_unreachable_primary();
    bool has_unchecked_peer() const;
    bool must_fence_primary(const resource_record& record) const;
    void demote_with_errors();
    reason obstacle(const resource_record& record) const;
    std::optional<change> change_of_set(const resource_record& record) const;
    std::optional<change> change_of_primary(const resource_record& record) const;
    bool is_before(instant limit) const { return ports_.now() < limit; }

    resource_settings settings_;
    resource_ports& ports_;
    std::optional<engine_facts> engine_;
    bool proposed_ = false;             // and not judged, or not committed yet
    bool proposed_resignation_ = false; // that is what the last proposal was
    role_change role_;
    bool asked_to_step_down_ = false;
    bool parting_ = false;
    bool has_parted_;            // and is to connect again
    instant predecessors_until_; // the disconnect of the daemon before this one may be under way
    instant linking_until_ = 0;  // until then the engine's report of a changed link is awaited
    instant joined_until_ = 0;   // a Primary that is out of our sight may know better
    instant refused_until_ = 0;  // a promotion has failed: another node may claim meanwhile
    instant isolate_at_ = never;
    std::optional<node_id> fencing_;
    std::optional<node_id> fencing_tried_; // since that node was last a member
    reason waits_for_ = reason::no_engine;
};

} // namespace lockstep::arbiter
