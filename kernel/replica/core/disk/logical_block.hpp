// The logical block of a device, which need not be that of its disk.
#pragma once

#include <optional>

#include "kernel/replica/core/parts.hpp"
#include "kernel/state/types.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

// As the metadata of a disk that is being attached have it.
void take_block_of_disk(volume& target);
// As that node of a mesh has it, whose data this one takes.
void take_block_of_data(volume& target, std::uint32_t bytes);
// As it is agreed on with a peer whose data have been compared with ours.
void agree_on_block(peer_volume& target, const std::optional<wire::sizes>& sizes,
                    state::role peer_role, state::connection next);

} // namespace lockstep::replica
