// The writes of the leader. A write lies in one buffer, and goes from there to all recipients of
// the replica set. It completes when each of them has answered or was dropped, and the set that
// follows from that is confirmed. When all have flushed it, PEER_ACK tells them which nodes have
// it.
//
// A position counts the sectors of all writes, over all volumes.
#pragma once

#include <cstdint>
#include <optional>

#include "kernel/replica/core/state_table.hpp"
#include "kernel/replica/machinery/machinery.hpp"

namespace lockstep::replica::mesh {

class write_stream {
public:
    explicit write_stream(machinery& resource) : resource_(resource) {}

    // The write path has done its waiting for overlaps and the activity log.
    void start_write(app_request& write);
    // Sends the PEER_ACKs that are due.
    void acknowledge();

    std::uint64_t position() const { return position_; }
    // All writes up to that position have had their PEER_ACK.
    bool has_acknowledged(std::uint64_t through) const {
        return writes_.empty() || writes_.front()->position > through;
    }
    // The writes of the volume that have had no PEER_ACK.
    template <class Use>
    void each_write(const volume& device, Use use) const {
        for (app_request* each : writes_) {
            if (each->target == &device) {
                use(*each);
            }
        }
    }

    void confirmed_stable(const peer& remote, std::uint64_t through) {
        peers_[remote].stable_through = through;
    }
    // The peer gets no PEER_ACK for the writes so far.
    void skip_earlier_writes(const peer& remote) {
        peers_[remote].acknowledged_through = position_;
    }
    // Tells the peer the position now, and again before the next write.
    void announce_position(peer& remote);
    void connection_ended(const peer& remote) { peers_[remote] = {}; }

private:
    struct peer_positions {
        std::optional<std::uint64_t> sent_through;
        std::uint64_t acknowledged_through = 0; // by our PEER_ACK
        std::uint64_t stable_through = 0;       // by its CONFIRM_STABLE
        volume_number last_volume = 0;
    };

    void send(app_request& write, peer& remote, bool own_disk_counts);
    bool has_ended_everywhere(const app_request& write) const;
    void send_peer_ack(const wire::peer_ack& ack);

    machinery& resource_;
    intrusive_list<app_request, in_stream> writes_;
    std::uint64_t position_ = 0;
    state_table<peer_positions> peers_;
};

void start_flush(app_request& flush);
void check_complete(app_request& request);
// The least busy peer that is in sync, or null.
peer_volume* peer_to_read_from(const volume& device);

} // namespace lockstep::replica::mesh
