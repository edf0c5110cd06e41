// A Primary without its disk may call nothing durable before the peer has stored a new generation:
// after a crash the old disk would be the source. A Lockstep peer puts its answers off until then.
// The in-kernel DRBD does not, but it answers a read only behind that store. So one block is read.
//
// Likewise under protocol A or B after a resync to this node: until the source has stored that end,
// it would be the source again after a crash of both, and undo what has not reached it.
#pragma once

#include <cstdint>

#include "kernel/replica/core/parts.hpp"
#include "kernel/state/types.hpp"
#include "kernel/wire/io_payloads.hpp"

namespace lockstep::replica {

class generation_probe {
public:
    static constexpr std::uint64_t block_id = wire::block_id_resync - 1;

    // Whether a flush, or a write with FUA, has to wait. The peer is asked if that is due.
    bool holds_up(peer_volume& target);
    void answered(peer_volume& target, write_path& writes);
    void at_change(const state::volume_state& before, const state::volume_state& after);

private:
    bool is_needed(const peer_volume& target) const;
    void send(peer_volume& target);

    bool is_due_ = true;
    bool follows_resync_ = false;
    unsigned unanswered_ = 0;
};

} // namespace lockstep::replica
