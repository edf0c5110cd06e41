// The other node is a recording of a real one. What that node said comes again, in its order; a
// packet that answered something, or followed on it, waits until the engine under test has said as
// much.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "kernel/wire/payloads.hpp"
#include "simulation/world/network.hpp"
#include "support/drbd_capture.hpp"

namespace lockstep::simulation {

using recording = std::vector<support::drbd_packet>;

// What the engine has been heard to say is from nobody.
template <class X>
std::vector<X> all_of(const recording& said, wire::command code, std::uint32_t from = 0) {
    std::vector<X> found;
    for (const auto& each : said) {
        if (each.head.code == code && each.from == from) {
            const const_byte_span payload = each.payload;
            found.push_back(*wire::decode<X>(
                code, wire::carries_data(code) ? payload.first(24) : payload, each.rules));
        }
    }
    return found;
}

class recorded_peer final : public network {
public:
    // One connection, from INITIAL_DATA on; `speaker`: the address of the node that comes again.
    recorded_peer(event_queue& events, random_source& random, recording said,
                  std::uint32_t speaker);

    // All that the engine has sent but for PING_ACK.
    std::vector<support::drbd_packet> heard;
    // May change a packet before it is said.
    std::function<void(support::drbd_packet&)> adapt;
    unsigned connections = 0;
    bool is_over() const { return next_ == said_.size(); }
    // What the engine has to say before the recording goes on.
    std::optional<wire::command> waits_for() const;

    void hang_up();
    // Two connections of one node that were recorded together.
    void keep_order_with(recorded_peer& other);

    void open(unsigned side) override;
    void close(unsigned side) override;
    void want_send(unsigned side, channel which) override;
    void want_receive(unsigned side, channel which) override;
    void crash(unsigned side, bool noticed) override;

private:
    struct direction {
        wire::packet_stream from_engine{wire::socket_kind::data};
        std::vector<std::byte> arriving;
        bool pump_due = false;
    };

    void start();
    void go_on();
    void say_next();
    bool has_turn() const;
    void pump(channel which);
    void hear(channel which, const_byte_span bytes);
    void hear_packet(channel which, const wire::packet_stream& packets);
    void deliver(channel which);
    direction& of(channel which) { return directions_[static_cast<std::size_t>(which)]; }

    event_queue& events_;
    const recording said_;
    const std::uint32_t speaker_;
    std::size_t next_ = 0;
    recorded_peer* beside_ = nullptr;
    unsigned side_ = 0; // of the engine
    bool is_open_ = false;
    unsigned life_ = 0; // of the connection: events of an older one do nothing
    bool step_due_ = false;
    std::array<direction, 2> directions_;
    std::map<wire::command, int> missing_; // recorded, less what the engine has said
};

} // namespace lockstep::simulation
