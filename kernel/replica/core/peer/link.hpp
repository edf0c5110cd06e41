// The two byte streams to the peer as the other mechanisms see them: packets out, packets in.
#pragma once

#include <array>
#include <cstdint>
#include <set>
#include <span>
#include <string_view>

#include "kernel/replica/api/io_request.hpp"
#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/core/peer/packet_queue.hpp"
#include "kernel/wire/stream.hpp"

namespace lockstep::replica {

class link {
public:
    explicit link(peer& to);

    // What the two nodes have agreed on. Below 86 (unagreed) until the features have crossed.
    wire::protocol rules;
    // Of the last peer that said what it takes.
    std::uint32_t last_data_bytes = max_io_bytes;
    bool resolve_conflicts = false;
    bool up = false; // both connections stand
    // Counts the connections that were made; answers to an older one go nowhere.
    std::uint64_t serial = 0;

    // Both connections stand: start from nothing.
    void start(bool resolves_conflicts);
    // Both connections are closed, or about to be: forgets everything queued.
    void stop();

    // Tells the host what the options now ask of this connection. It is called at the end of each
    // event.
    void follow_options();
    // The host keeps up to so many bytes that count as sent, and that the socket has not taken.
    std::uint64_t buffer_bytes() const { return buffer_bytes_; }
    // The protocol is A, and the peer can follow a backlog of writes that nobody waits for.
    bool may_have_backlog() const;
    // When a backlog has last moved: the peer has acknowledged an epoch under protocol A, or the
    // host's buffer has passed bytes on since the previous call.
    instant last_progress();

    // --- sending ---
    template <class X>
    void send(channel which, volume_number volume, wire::command code, const X& value) {
        std::array<std::byte, packet_bytes_max> bytes;
        const std::size_t size = wire::encode_packet(bytes, rules, volume, code, value);
        send_encoded(which, const_byte_span(bytes).first(size));
    }
    // Adds the digest of data-integrity-alg, and counts the sectors. `hold` keeps the data alive.
    void send_data(peer_volume& about, wire::command code, const wire::data_header& head,
                   const_byte_span data, const buffer_ref& hold, app_request* write = nullptr);
    void send_empty(channel which, volume_number volume, wire::command code);
    // A packet whose payload is all in `payload`, copied.
    void send_bytes(channel which, volume_number volume, wire::command code,
                    const_byte_span payload);
    // A packet of a train on the data channel: all others wait until the train has ended. `hold`
    // keeps the payload alive; without one the caller does, until the channel is idle.
    void send_in_train(volume_number volume, wire::command code, const_byte_span payload,
                       buffer_ref hold);
    void end_train();
    bool idle(channel which) const { return output(which).empty(); }
    std::size_t queued_bytes(channel which) const { return output(which).bytes(); }

    // --- the host's side ---
    std::size_t gather(channel which, std::span<output_segment> segments) const;
    void sent(channel which, std::size_t bytes);
    std::size_t receive(channel which, const_byte_span bytes);
    byte_span receive_target(channel which);
    void received_in_place(channel which, std::size_t count);
    // A buffer or a slot is free again: go on with a stalled stream.
    void resume_receiving();
    // The next packets of the data connection wait until it is released as often as it was held.
    void hold_data() { ++data_holds_; }
    void release_data() { --data_holds_; }
    // The same for the sake of a volume, until that ends its pause, or the connection ends.
    void pause_data(volume_number by) { paused_by_.insert(by); }
    void end_pause(volume_number by);
    // The data connection is read on only when the socket has taken something of what is queued.
    void send_before_reading() { sends_first_ = !idle(channel::data); }

    wire::packet_stream& input(channel which) { return input_[static_cast<std::size_t>(which)]; }
    // Times of the last progress, for the keepalive.
    std::array<instant, 2> last_received{};
    std::array<instant, 2> send_blocked_since{never, never};

private:
    // Room for the longest packet that is sent as one value: REPLICA_REPORT.
    static constexpr std::size_t packet_bytes_max = 640;

    void add_digest(std::string_view algorithm, const_byte_span data, byte_span place);
    void send_encoded(channel which, const_byte_span bytes);
    buffer_ref copy_of(const_byte_span bytes);
    packet_queue& output(channel which) { return output_[static_cast<std::size_t>(which)]; }
    const packet_queue& output(channel which) const {
        return output_[static_cast<std::size_t>(which)];
    }
    outgoing_packet* begin(channel which);
    outgoing_packet* frame(channel which, volume_number volume, wire::command code,
                           const_byte_span payload, buffer_ref hold);
    void push(channel which, outgoing_packet& packet);
    void note_queued(channel which);
    void consume(channel which, const_byte_span& bytes);
    bool held(channel which) const;

    peer& peer_;
    resource_context& context_;
    std::array<packet_queue, 2> output_;
    std::array<wire::packet_stream, 2> input_;
    std::array<bool, 2> stalled_{};
    std::uint64_t buffer_bytes_ = 0;
    std::uint64_t sent_bytes_ = 0;   // on the data connection
    std::uint64_t passed_bytes_ = 0; // of these, had left the host's buffer at the last look
    bool had_backlog_ = false;
    instant passed_at_ = 0;
    bool sends_frames_ = false;
    bool compresses_ = false;
    unsigned data_holds_ = 0;
    bool sends_first_ = false;
    std::set<volume_number> paused_by_;
};

} // namespace lockstep::replica
