// Each end of a protocol A connection tells the other what a takeover would find there, so that the
// Primary's site can show it. The notice also passes on which nodes a takeover has left behind.
#pragma once

#include <cstdint>
#include <optional>

#include "kernel/replica/core/parts.hpp"
#include "kernel/state/copy_state.hpp"
#include "kernel/wire/integrity_payloads.hpp"

namespace lockstep::replica {

class copy_notices {
public:
    explicit copy_notices(peer& with) : peer_(with) {}

    // It outlasts the connection.
    state::copy_status peer_copy() const { return peer_copy_; }
    // A mask of node ids, if the peer has sent one in this connection.
    std::optional<std::uint32_t> awaited_discards() const;

    void received(const wire::copy_notice& notice);
    // Sends a notice if its content has changed. It is called at the end of each round.
    void settle();

private:
    peer& peer_;
    wire::copy_notice sent_;
    std::uint64_t sent_link_ = 0;
    state::copy_status peer_copy_;
    std::uint32_t awaited_discards_ = 0;
    std::uint64_t received_link_ = 0;
};

} // namespace lockstep::replica
