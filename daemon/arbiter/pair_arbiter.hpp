// One resource, as the daemon of one of its nodes sees to it: answers its engine's fence-peer,
// makes its node primary, gives that up, and keeps the in-sync set true. Sans I/O.
//
// Everything is looked at anew after each event: what the committed record says, what the engine of
// this node says, what was asked for. Nothing is concluded from a time-out, and nothing that was
// concluded in one view is used in another.
#pragma once

#include <cstdint>
#include <optional>

#include "daemon/arbiter/fence_questions.hpp"
#include "daemon/arbiter/lost_peer.hpp"
#include "daemon/arbiter/peer_link.hpp"
#include "daemon/arbiter/resource_ports.hpp"
#include "daemon/arbiter/role_arbiter.hpp"
#include "daemon/arbiter/role_change.hpp"

namespace lockstep::arbiter {

class pair_arbiter final : public role_arbiter {
public:
    pair_arbiter(resource_settings settings, resource_ports& ports);
    pair_arbiter(const pair_arbiter&) = delete; // its parts know its settings
    pair_arbiter& operator=(const pair_arbiter&) = delete;

    // --- what happens ---

    void engine(const engine_facts& now) override;
    // The handler asks, and waits; or waits no longer. It may be faster than what the engine says
    // of its link.
    void fence_asked(std::uint64_t request, fence_cause cause, fence_call call = {});
    void fence_given_up(std::uint64_t request);
    void record_committed() override;
    void view_moved() override;
    void judged(bool accepted) override;
    void told(node_id from, const outdate_request& what);
    void told(node_id from, const outdate_answer& what);
    // The engine's disk is outdated, as engine() has said meanwhile; or that could not be done. To
    // each command.
    void outdated(bool done);
    void fenced(node_id node, bool done) override;
    void promoted(bool done) override;
    void timer() override;
    // The engine has heard that its peer is out, or did not hear it.
    void peer_noted();
    // The peer has answered the engine; or not, or the engine can't ask.
    void peer_checked(bool answered);
    // To be told before anything else that has happened meanwhile.
    void stood_still(const standstill& when);

    // --- what is wanted ---

    void want_primary(bool wanted, bool by_hand = false) override;
    void steps_down(bool begun) override;
    void steps_down_by_hand() override {} // as every demotion that it has not been told of
    void demoted() override;
    void link_dropped() override;
    void connect_failed();
    void abandon() override;
    void part(bool wanted) override;
    void configure(const resource_settings& settings) override;
    // Something is asked for that only a majority can give.
    bool wants_majority() const;

    // --- what is known ---

    reason waits_for() const override { return waits_for_; }
    bool is_promoting() const override { return role_.is_commanded(); }
    bool is_resigning() const override {
        return role_.is_demoted_by_hand() || (proposed_ && proposed_resignation_);
    }
    bool may_follow_peer() const override;

private:
    // Each does the first thing that is due, and says whether it was something to wait for.
    bool give_way(const resource_record& record);
    void demote_with_errors();
    bool keep_set(const resource_record& record);
    bool settle_peer(const resource_record& record);
    bool is_to_be_outdated(const resource_record& record) const;
    void outdate();
    void note_that_peer_is_out(const resource_record& record);
    bool drop_link();
    bool leave_peer(const resource_record* record);
    bool waits_for_word_of_peer();
    void let_peer_back(const resource_record& record);
    bool wait_for_lease();
    bool waits_for_disk_of_peer(const resource_record& record);
    void answer_engine(const resource_record& record);
    void become_primary(const resource_record& record);
    bool defers_to_peer() const;
    bool is_without_the_peer() const;
    bool has_data() const;
    void follow_peer_that_is_off(const resource_record& record);
    reason obstacle(const resource_record& record) const;

    void check_invariants() const;
    void look();
    void note_set(const resource_record& record);
    bool leave_out_own_disk(const resource_record& record);
    void propose(const change& what);
    void wait_for(reason what) { waits_for_ = what; }
    void wake_at(instant when);

    resource_settings settings_;
    resource_ports& ports_;
    std::optional<engine_facts> engine_; // none: not heard of since the daemon's start
    fence_questions questions_;
    lost_peer peer_;
    peer_link link_;
    bool proposed_ = false;             // and not judged, or not committed yet
    bool proposed_resignation_ = false; // that is what the last proposal was
    role_change role_;
    instant fence_again_at_ = never; // a peer that could not be turned off
    bool had_good_disk_ = false;     // since its promotion, as far as this daemon has seen
    bool parting_ = false;           // from the peer
    instant parts_until_ = 0;        // without a majority it is not waited for
    bool outdate_commanded_ = false; // and outdated() comes
    bool peer_is_noted_ = false;     // by this engine, since it was connected last
    bool noting_peer_ = false;       // and peer_noted() comes
    bool peer_is_in_ = false;        // the set, as the record said last
    // The peer's disk: it has left the set, and the link still calls it good. Not for ever, as it
    // may be good again before the link has called it anything else.
    instant doubted_until_ = 0;
    // This node has proposed that while the link did not call the disk good. A later report of
    // UpToDate is then no old one, even if it comes before the commit.
    bool leaves_with_bad_disk_ = false;
    bool is_in_ = true;   // the same of this node
    bool is_out_ = false; // others are in it, and this node is not
    // The primary has put this node into the set, and its own engine has not said yet that the last
    // block is there.
    instant believed_until_ = 0;
    instant peer_disk_expected_until_ = 0;     // see waits_for_disk_of_peer()
    std::optional<outdate_request> outdating_; // our own disk, for the peer
    instant wakes_ = never;
    reason waits_for_ = reason::no_engine;
};

} // namespace lockstep::arbiter
