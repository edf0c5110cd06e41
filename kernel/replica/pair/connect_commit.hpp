// Nodes with numbers connect by a two-phase commit, which the one with the lower id begins:
//
//     PREPARE -> both send sizes, generations and states -> each compares, and changes nothing
//             -> the vote -> COMMIT: the states are taken, as in a handshake of 8.4
//
// A connection has one attempt. After RETRY the two connect anew, after NO both stand alone.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "kernel/replica/pair/transactions.hpp"

namespace lockstep::replica {

class connect_commit {
public:
    explicit connect_commit(peer& with);

    bool is_initiator() const;
    bool is_open() const { return step_ != step::none; }

    // The peer has proven who it is.
    void begin();
    void proposed(state::role peer_role);
    void state_received(volume_number about, const wire::state_word& word);
    // The peer speaks of a volume that we do not have.
    void volume_is_missing(volume_number number);
    void disconnect_received();
    // An ABORT may be lost with that.
    void peer_closed();
    void link_lost();

private:
    enum class step : std::uint8_t { none, awaits_proposal, awaits_states, awaits_peer, ends };

    struct judgement {
        replica::vote vote = vote::yes;
        std::optional<volume_number> because_of;
    };

    void await(step next, instant time);
    void time_is_up();
    void proceed();
    judgement judge() const;
    bool roles_conflict() const;
    void conclude(vote of_peer);
    void aborted();
    void take_states();
    void give_up(vote how);

    peer& peer_;
    machinery& all_;
    step step_ = step::none;
    timer deadline_;
    std::map<volume_number, wire::state_word> states_;
    state::role peer_role_ = state::role::unknown;
    std::optional<vote> vote_of_peer_;
    judgement own_;
};

} // namespace lockstep::replica
