// Gives each packet that arrives to the mechanism that it belongs to.
#pragma once

#include "kernel/base/error.hpp"
#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/containers/buffer_pool.hpp"
#include "kernel/replica/core/peer/early_requests.hpp"
#include "kernel/wire/payloads.hpp"
#include "kernel/wire/stream.hpp"

namespace lockstep::replica {

struct arrival;

class receiver {
public:
    receiver(peer& from, read_path& reads, replica::checkpoints& tracker);

    // Finds memory for the data of the packet under way; false: there is none now.
    bool place_data(wire::packet_stream& stream);
    // The data of that packet is complete.
    void data_packet(wire::packet_stream& stream);
    // A packet without data.
    void packet(channel which, const wire::header& head, const_byte_span payload);
    // The same, when it is due, and in the form that the mechanisms know.
    void dispatch(channel which, const wire::header& head, const_byte_span payload);
    // The stream makes no sense: the connection is dropped by DRBD's rules.
    void malformed(channel which, const error& what);
    // The connection is gone: what was placed is given back.
    void stop();
    // The volume that a packet is for; null, and logged, if there is none.
    peer_volume* addressed(const wire::header& head, log_level severity);

private:
    void dispatch_data(wire::packet_stream& stream);
    void count_writes(const arrival& packet);
    // False: the packet was not expected.
    bool data_channel(const arrival& packet);
    bool meta_channel(const arrival& packet);
    bool volume_packet(const arrival& packet, peer_volume& target);
    bool volume_answer(const arrival& packet, peer_volume& target);
    bool acknowledgement(wire::command code, peer_volume& target, const wire::block_ack& ack);
    void during_handshake(const arrival& packet);
    void packet_for_missing(const arrival& packet);
    void data_for_missing(const wire::packet_stream& stream);
    bool data_intact(const wire::packet_stream& stream, const_byte_span data);

    peer& peer_;
    resource_context& context_;
    read_path& read_path_;
    replica::checkpoints& checkpoints_;
    early_requests early_;
    buffer_ref data_; // of the packet under way
    bool skipping_ = false;
};

} // namespace lockstep::replica
