// The two bitmaps become one before a resync: the source sends its own, the target ORs it in and
// sends the union back, which the source ORs in.
//
// The in-kernel DRBD reads a bitmap in one piece: any other packet in between ends the connection,
// and one of another volume's bitmap counts as a part of this one. A Lockstep node takes them as
// they come, so that writes to its other volumes need not wait for a large bitmap.
#pragma once

#include <array>
#include <cstddef>

#include "kernel/replica/core/parts.hpp"
#include "kernel/wire/bitmap_transfer.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class bitmap_exchange {
public:
    explicit bitmap_exchange(peer& with);

    void start_sending(peer_volume& target);
    // BITMAP or COMPRESSED_BITMAP.
    void packet_received(peer_volume& target, wire::command code, const_byte_span payload);
    // The send queue has moved: there may be room for more.
    void queue_moved();
    void stop(peer_volume& target);

private:
    void send_more(peer_volume& target);
    bool send_one(peer_volume& target);
    void send_packet(const peer_volume& target, wire::command code, const_byte_span payload);
    bool holds_channel(const peer_volume& target) const;
    void break_off(peer_volume& target);
    bool take_runs(peer_volume& target, const_byte_span payload);
    void received_all(peer_volume& target);
    void sent_all(peer_volume& target);

    peer& peer_;
    resource_context& context_;
    // For one packet at a time, when the pool is empty: what waits behind a bitmap may hold it all.
    std::array<std::byte, wire::bitmap_packet_bytes_max> reserve_{};
};

} // namespace lockstep::replica
