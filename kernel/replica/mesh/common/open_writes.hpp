// The leader's writes at a follower, until their PEER_ACK.
//
// PEER_ACK says which nodes have a write, and the follower then marks it for all others. If the
// leader is lost before, the follower marks it for all nodes, and the survivors resync by these
// marks. After a crash the activity log stands for the marks, so a write is also marked when the
// log drops its extent.
#pragma once

#include <cstdint>

#include "kernel/replica/containers/object_pool.hpp"
#include "kernel/replica/machinery/machinery.hpp"

namespace lockstep::replica::mesh {

struct open_write : list_hook<in_stream> {
    volume* device = nullptr;
    std::uint64_t sector = 0;
    std::uint64_t sectors = 0;
    std::uint64_t position = 0; // in the leader's write_stream
    wire::node_mask recipients = 0;
    instant arrived = 0;
    bool is_marked = false; // the activity log has dropped it

    void reset() { is_marked = false; }
};

class open_write_list {
public:
    explicit open_write_list(machinery& resource)
        : resource_(resource),
          pool_(2 * resource.memory.application_requests_max, resource.memory.objects) {}

    // False: the local disk does not get the sender's writes.
    bool write_arrives(peer_request& write);
    void peer_ack_received(peer& sender, const wire::peer_ack& ack);
    // No PEER_ACK will come for the writes of this volume.
    void give_up(volume& device);
    // The leader is about to get the open writes by a resync.
    void mark_for(peer_volume& peer_device);
    // A new replica set has come. A node that is not in sync may have missed a write that it was
    // sent.
    void doubt_recipients(const volume& device);
    void log_forgets(volume& device, std::uint64_t sector, std::uint64_t sectors);

    // protocol::write_received() has to call one of the other two if the list is full.
    bool is_full() const { return pool_.available() == 0; }
    void hold_link_until_ack(peer& sender);
    void give_up_oldest();

    // Sets the peer's bits for the write.
    void mark(const open_write& write, peer_volume& peer_device);
    // The same, for a peer that may never have got the write.
    void mark_as_missed(const open_write& write, peer_volume& peer_device);
    // Marks the writes again that the activity log has dropped.
    void restore_marks(peer_volume& peer_device);
    // Empties the peer's bitmap, except for those writes.
    void clear_marks(peer_volume& peer_device);
    // The same for all peers that are in sync, if the local disk is.
    void clear_marks_in_sync(volume& device);

    bool empty() const { return writes_.empty(); }
    bool overlaps(const volume& device, std::uint64_t sector, std::uint64_t sectors) const;
    // The peer may lack a write that is not marked yet.
    bool is_lacked_by(const peer_volume& peer_device) const;

private:
    template <class Use>
    void each_write(const volume& device, Use use) const;
    void forget(open_write& write);

    machinery& resource_;
    object_pool<open_write> pool_;
    intrusive_list<open_write, in_stream> writes_;
    std::size_t marked_ = 0;    // so many of them have is_marked
    peer* held_link_ = nullptr; // only while the pool is empty
};

} // namespace lockstep::replica::mesh
