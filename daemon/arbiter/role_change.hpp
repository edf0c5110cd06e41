// Tracks the change of this node's role in one resource, from the wish to the engine's report.
// Sans I/O.
//
// A command and the engine's events arrive on different ways, in any order. A change therefore
// counts as under way after its command has ended, until the engine reports the new role or a
// deadline passes. The deadline is needed because a person may reverse the change before the
// daemon has read any event.
#pragma once

#include "daemon/arbiter/resource_ports.hpp"

namespace lockstep::arbiter {

class role_change {
public:
    // The placement, or with `by_hand` a person, wants this node to be Primary.
    void want(bool wanted, bool by_hand);
    bool is_wanted() const { return is_wanted_; }
    // A promotion that the daemon does not want can only be a person's.
    bool is_by_hand() const { return !is_wanted_ || is_wanted_by_hand_; }

    void promotion_commanded();
    // `is_awaited`: the engine's report of the new role is still to come.
    void promotion_ended(bool is_awaited, instant deadline);
    // The engine goes on with a promotion that the daemon has not commanded.
    void expect_promotion(instant deadline);
    void forget_promotion() { is_promoting_ = false; }
    bool is_commanded() const { return is_commanded_; }
    // The engine may become Primary at any moment.
    bool is_promoting() const { return is_promoting_; }

    void set_demoting(bool is_begun);
    void demotion_ended(instant deadline);
    bool is_demoting() const { return is_demoting_; }

    // The engine has reported another role, or is another engine.
    void role_reported() { is_promoting_ = is_demoting_ = false; }
    // Ends the waits whose deadlines have passed.
    void expire(instant now);
    instant next_deadline() const;
    void stood_still(const standstill& when);

    // A person has demoted the engine, and the record does not say so yet.
    void set_demoted_by_hand(bool is_so) { is_demoted_by_hand_ = is_so; }
    bool is_demoted_by_hand() const { return is_demoted_by_hand_; }

private:
    bool is_wanted_ = false;
    bool is_wanted_by_hand_ = false;
    bool is_commanded_ = false; // the command to promote has not ended
    bool is_promoting_ = false;
    bool is_demoting_ = false;
    bool is_demoted_by_hand_ = false;
    instant promotion_deadline_ = 0;    // counts only after the command has ended
    instant demotion_deadline_ = never; // never while the command runs
};

} // namespace lockstep::arbiter
