#include "kernel/format/roll_back.hpp"

#include <algorithm>

namespace lockstep::format {

// In a mesh, such a disk ranks below all that the Primary has waited for.
constexpr std::uint64_t position_asynchronous = 2;

void begin_roll_back(superblock_v09& block, checkpoint_block& point) {
    block.flags &= ~(md_flag::consistent | md_flag::was_up_to_date);
    point.is_rolled_back = 0;
}

// The target has adopted the generations of its source, and must not pass for newer than it is.
void finish_roll_back(superblock_v09& block, checkpoint_block& point) {
    const std::uint64_t uuid = point.rollback_uuid;
    point.valid_for = {block.uuids.current, uuid};
    point.is_rolled_back = 1;
    const auto is_restored = [uuid](std::uint64_t each) { return each >> 1U == uuid >> 1U; };
    if (!is_restored(block.uuids.current) && block.position != 0) {
        const auto* const found = std::ranges::find_if(block.past, is_restored);
        const auto dropped = std::min(found - block.past.data() + 1, std::ssize(block.past));
        std::fill(std::shift_left(block.past.begin(), block.past.end(), dropped), block.past.end(),
                  0);
    }
    if (!is_restored(block.uuids.current) && block.position == 0) {
        // The source of a pair keeps only two earlier generations, and may have forgotten the
        // restored one. See older_by_rollback() in kernel/state/handshake_compare.cpp.
        const std::uint64_t link = (block.uuids.current ^ uuid) & ~std::uint64_t{1};
        if (block.magic == magic_v09) {
            std::shift_right(block.past.begin() + 1, block.past.end(), 1);
            block.past[1] = link;
        } else {
            block.uuids.history[1] = link;
        }
    }
    block.uuids.current = uuid;
    block.uuids.bitmap = block.unbroken_sync = 0;
    block.position = block.position != 0 ? position_asynchronous : 0;
    for (peer_record& peer : block.peers) {
        peer.bitmap_uuid = 0;
    }
    block.flags |= md_flag::consistent;
}

} // namespace lockstep::format
