// The remote log (remote_log.hpp) that this node holds for a peer's disk: the peer's unflushed
// writes, and its recent extents. It is in memory only, and is valid only while the local disk
// stays attached without an error.
#pragma once

#include <cstdint>
#include <vector>

#include "kernel/replica/core/peer/recent_extents.hpp"
#include "kernel/replica/core/request.hpp"
#include "kernel/wire/integrity_payloads.hpp"

namespace lockstep::replica {

class held_log {
public:
    explicit held_log(peer_volume& there) : there_(there) {}

    void order_received(const wire::remote_log_order& order);
    void write_received(const peer_request& write);
    // The local disk may have lost writes that the log has forgotten.
    void invalidate() { is_valid_ = false; }
    // Sends the log of an earlier connection, once in each later one.
    void offer();
    // Sends the receipt that is due. It is called at the end of each event.
    void settle();

private:
    bool is_open() const;
    void drop();

    peer_volume& there_;
    std::uint64_t id_ = 0; // 0: there is no log
    std::uint64_t link_serial_ = 0;
    std::uint64_t offered_in_ = 0; // a link serial too
    bool is_valid_ = false;
    bool owes_receipt_ = false;
    recent_extents recent_;
    // A ring, by the number of the write. It is incomplete while it has overwritten an entry that
    // is not forgotten.
    std::vector<std::uint64_t> writes_;
    std::uint64_t forgotten_ = 0;
    std::uint64_t last_ = 0;
};

} // namespace lockstep::replica
