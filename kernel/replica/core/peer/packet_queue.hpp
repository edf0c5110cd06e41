// What waits to be sent on one channel: packets in order, payloads by reference. The host fetches
// segments and says how much the socket took.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/containers/buffer_pool.hpp"
#include "kernel/replica/containers/intrusive_list.hpp"
#include "kernel/replica/containers/object_pool.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class sent_writes;

struct in_output {};

struct outgoing_packet : list_hook<in_output> {
    // Header, fixed part, digest: enough for all packets of the data path. There are thousands of
    // these; what is longer lies in a buffer.
    static constexpr std::size_t head_bytes_max = 112;

    std::array<std::byte, head_bytes_max> head;
    std::uint32_t head_size = 0;
    const std::byte* data = nullptr;
    std::uint32_t data_size = 0;
    buffer_ref hold; // keeps `data` alive
    // It is handed over when the socket has taken the last byte.
    app_request* write = nullptr;

    std::size_t size() const { return head_size + std::size_t{data_size}; }
    void reset();
};

class packet_queue {
public:
    packet_queue(std::size_t packets, pool_memory* memory) : pool_(packets, memory) {}

    // Takes a packet to fill; null when there are too many, since the peer takes nothing any more.
    outgoing_packet* take() { return pool_.take(); }
    bool make_room(std::size_t packets_max) {
        return pool_.available() > 0 || pool_.grow(packets_max);
    }
    void shrink() { pool_.shrink(); }
    void push(outgoing_packet& packet);
    // Nothing comes between the packets of a train: what is pushed meanwhile waits for its end.
    void push_to_train(outgoing_packet& packet);
    void end_train();

    // Of what can be sent now, without what waits for the end of a train.
    bool empty() const { return queue_.empty(); }
    std::size_t bytes() const { return bytes_; }

    std::size_t gather(std::span<output_segment> segments) const;
    void sent(std::size_t bytes, sent_writes& writes);
    void clear();

private:
    void append(outgoing_packet& packet);

    object_pool<outgoing_packet> pool_;
    intrusive_list<outgoing_packet, in_output> queue_;
    intrusive_list<outgoing_packet, in_output> behind_train_;
    bool has_train_ = false;
    std::size_t offset_ = 0; // bytes of the first packet that are sent
    std::size_t bytes_ = 0;
};

} // namespace lockstep::replica
