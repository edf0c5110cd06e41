// Nodes with numbers change a size by a two-phase commit: the vote says what the peer's disk can
// carry, and the COMMIT what the size is. How each of them gets there is in size_changes.hpp.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class resize_commit {
public:
    explicit resize_commit(peer& with);

    // `then` hears whether the size may change now. end() follows in any case.
    void ask(volume_number about, std::uint64_t sectors, std::uint16_t flags,
             const std::function<void(bool)>& then);
    // With the size that the volume has now. False: it was another connection that had agreed.
    bool commit(peer_volume& target);
    void end(volume_number about);

    void proposed(volume_number about, const wire::twopc_request& request);
    void link_lost();

private:
    bool is_source(wire::node_mask primaries, bool is_initiator) const;

    peer& peer_;
    machinery& all_;
    std::function<void(bool)> asking_;    // who waits for the vote
    std::optional<volume_number> agreed_; // and not committed yet
    wire::node_mask primaries_ = 0;       // by that vote
};

} // namespace lockstep::replica
