// After a takeover the nodes of the lost site merely look older, but they may have the only copy of
// their last writes. `drbdmeta await-discard` therefore stores their ids, and no resync overwrites
// such a node before it has connected with --discard-my-data, or with new metadata.
#pragma once

#include <cstdint>
#include <string_view>

#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

inline constexpr std::string_view discard_is_awaited =
    "the peer has data from before the takeover, and may have writes that exist nowhere else. Copy "
    "what you need from it. Then run there: drbdadm secondary; drbdadm disconnect; drbdadm connect "
    "--discard-my-data; and here: drbdadm adjust.";

bool awaits_discard(const peer_volume& there);
// A mask of node ids. The volume must have a disk.
void set_awaited_discards(volume& target, std::uint32_t nodes);
void stop_awaiting_discard(peer_volume& there);

} // namespace lockstep::replica
