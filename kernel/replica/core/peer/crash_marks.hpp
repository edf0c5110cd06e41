// The marks that a crash has left in the bitmap for one peer. If that peer has held a remote log
// (remote_log.hpp), all marks outside it are cleared before the bitmaps are exchanged.
#pragma once

#include <cstdint>
#include <vector>

#include "kernel/base/bytes.hpp"
#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

class crash_marks {
public:
    explicit crash_marks(peer_volume& there) : there_(there) {}

    // The bitmap has just been read from the disk. `log_id` is 0 if the disk does not name the
    // peer.
    void bitmap_loaded(std::uint64_t log_id);
    // The log may arrive before the disk is attached.
    void log_received(std::uint64_t id, const_byte_span entries);
    // A write to the peer makes its log incomplete.
    void write_sent() { received_id_ = 0; }
    // It is called at the end of each event.
    void settle();

private:
    void narrow();

    peer_volume& there_;
    std::uint64_t awaited_id_ = 0;
    std::uint64_t received_id_ = 0;
    std::uint64_t link_serial_ = 0; // by which it was received
    std::vector<std::byte> entries_;
};

} // namespace lockstep::replica
