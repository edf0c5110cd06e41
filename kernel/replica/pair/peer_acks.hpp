// A Secondary of DRBD 9 keeps each write in its activity log until the Primary has said which nodes
// have it; with a full log it stands still. PEER_ACK says that, and names the last of these writes
// by its position: both nodes count the sectors that are sent, from where DAGTAG has said.
//
// Ours go out as soon as an epoch is acknowledged. Those of the peer mean nothing in a pair.
#pragma once

#include <cstdint>
#include <optional>

#include "kernel/replica/core/request.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class peer_acks {
public:
    explicit peer_acks(peer& to);

    // Before its packet.
    void count(app_request& write);
    void lose_count() { counted_in_.reset(); }
    void link_lost();
    // The peer's disk has it for good.
    void note_stable(const app_request& write);
    void send_noted();

private:
    peer& peer_;
    std::uint64_t position_ = 0; // behind the last write that was sent
    // Of that write, as long as the peer has counted along. It does not for a disk that it has
    // lost.
    std::optional<volume_number> counted_in_;
    wire::peer_ack noted_;
    std::uint64_t acknowledged_ = 0; // position of the last PEER_ACK
};

} // namespace lockstep::replica
