// The link to the peer, as far as it is the daemon's matter: from a promotion without the peer, or
// a demotion in favour of it, until the two are connected again. Sans I/O.
#pragma once

#include <optional>

#include "daemon/arbiter/resource_ports.hpp"

namespace lockstep::arbiter {

class peer_link {
public:
    // Both outlive it.
    peer_link(const resource_settings& settings, resource_ports& ports);

    // before: what the engine said last; none: nothing.
    void engine(const std::optional<engine_facts>& before, const engine_facts& now);
    // Whether it was dropped or lost, and is ours to connect again.
    bool is_dropped() const { return dropped_; }
    void keep_dropped(bool dropped);
    // `how`: drop_link or disconnect. Says when to call again if it is not dropped by then; never:
    // the engine is at it.
    instant drop(engine_command how = engine_command::drop_link);
    void dropped(); // or it could not be
    // The two are connected. Says when to call again; never: there is no need to.
    instant is_back();
    void stood_still(const standstill& when);

    // The engine may call a peer connected that has been off and is here again, and what it had in
    // its cache is lost. Its word holds once the peer has answered in the present view: no machine
    // goes down without ending that. 0: it holds; else when to call again; never: the engine asks.
    instant verify();
    void checked(bool answered);
    void doubt_peer(); // what it has answered is old
    // The engine was told that the peer is out. A connection that it speaks of next may be one from
    // before that, and gone.
    void peer_noted();
    // Has an engine that stands alone connect, as soon as it may. Says when to call again; never:
    // there is no need to.
    instant connect(const engine_facts& engine);
    void not_connected(); // the command has failed

private:
    void note_refusal(const engine_facts& before, const engine_facts& now);

    const resource_settings& settings_;
    resource_ports& ports_;
    bool dropped_;
    bool dropping_ = false;       // the engine was told to
    bool is_drop_unseen_ = false; // it has not said since that the connection is gone
    instant drop_again_from_ = 0; // if it has not said by then that it has
    instant ours_until_ = 0;      // who stands alone till then does so because of us
    bool connecting_ = false;     // the engine was told to
    unsigned refused_ = 0;        // so often in a row, and nothing has changed here since
    instant connect_from_ = 0;    // not before
    bool is_verified_ = false;
    instant noted_until_ = 0;   // till then a new connection verifies nothing
    bool checking_ = false;     // the engine was told to
    bool is_check_old_ = false; // it was told so in an earlier view
    instant verified_from_ = 0; // by an engine that can't check, and would have noticed by then
    // Our last command about the link was to connect.
    bool is_given_back_ = false;
    // Till then a command of the daemon before this one may drop the link.
    instant predecessors_until_ = 0;
};

} // namespace lockstep::arbiter
