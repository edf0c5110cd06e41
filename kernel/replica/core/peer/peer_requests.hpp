// What the peer, or a resync or verify with it, has under way here: where such requests come from
// and go to, the answers to them, and what they keep the application from.
#pragma once

#include <cstdint>

#include "kernel/replica/core/request.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class peer_requests {
public:
    explicit peer_requests(peer& of);

    // Is there room for one more request that carries data?
    bool can_take() const;
    // May one more block be asked for? Answers, and writes before them, need room to come in.
    bool can_ask() const;
    // Null if there is none. The operation is a write or a read, as the kind suggests.
    peer_request* take(peer_volume& target, peer_request::kind what, std::uint64_t sector,
                       std::uint32_t size, std::uint64_t block_id = wire::block_id_resync);
    // The same for a request of the peer. Without one the link is dropped.
    peer_request* take_or_drop(peer_volume& target, peer_request::kind what, std::uint64_t sector,
                               std::uint32_t size, std::uint64_t block_id = wire::block_id_resync);
    // Hands the request to the local disk.
    static void submit(peer_request& request, void (*done)(peer_request&, int error));
    void release(peer_request& request);

    // For what is to be read. False: there is none to spare now.
    bool find_buffer(peer_request& read);
    // False, and the link dropped, if it is not within the device.
    bool check_range(peer_volume& target, wire::command code, std::uint64_t sector,
                     std::uint32_t size);
    // Something of this connection that still is to be answered?
    bool current(const peer_request& request) const;
    void send_ack(peer_request& request, wire::command code);

    // Marks the range of a block that we, as target, have asked for and not yet got: what the
    // application writes there waits, or the older answer would overwrite it. The peer's writes
    // do not wait: the answer may wait for them.
    static void hold_asked(peer_volume& target, peer_request& request);
    static bool is_asked(const interval_set::node& node);
    // Who has asked for the block at this sector; null if nobody has.
    static peer_request* find_asked(const peer_volume& target, std::uint64_t sector,
                                    peer_request::kind what);
    // A write that came earlier and overlaps still waits for its turn.
    static bool waits_before(const volume& target, const peer_request& request);

private:
    peer& peer_;
    resource_context& context_;
};

} // namespace lockstep::replica
