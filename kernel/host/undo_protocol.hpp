// The messages between undo_gate and the keeper's undo server, on a SOCK_SEQPACKET pair. A request
// is an array of ranges, and the reply is one undo_reply. A server that stops closes the socket.
#pragma once

#include <cstddef>
#include <cstdint>

namespace lockstep::host {

struct block_range {
    std::uint64_t first = 0;
    std::uint64_t end = 0;
};
inline constexpr std::size_t undo_ranges_max = 256;
// As the only range of a request: the server removes its file, and ends.
inline constexpr block_range undo_removal{~std::uint64_t{0}, 0};

// The file of a rollback point is of use only as a whole, and outlives the engine. That of
// a snapshot is never flushed, and goes with its server.
enum class undo_purpose : std::uint8_t { repair, new_rollback, resumed_rollback, snapshot };

enum class undo_reply : std::uint8_t { all_saved, only_changes_saved };

} // namespace lockstep::host
