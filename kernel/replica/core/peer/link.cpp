#include "kernel/replica/core/peer/link.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "kernel/options/digests.hpp"
#include "kernel/replica/core/integrity/digests.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

// Packets that may wait on a channel. Producers slow down long before; when it is full the
// connection is beyond repair and is dropped.
link::link(peer& to)
    : peer_(to),
      context_(to.context), output_{packet_queue(context_.memory.application_requests_max +
                                                     context_.memory.peer_requests_max / 2,
                                                 context_.memory.objects),
                                    packet_queue(context_.memory.peer_requests_max,
                                                 context_.memory.objects)},
      input_{wire::packet_stream(wire::socket_kind::data),
             wire::packet_stream(wire::socket_kind::meta)} {}

void link::start(bool resolves_conflicts) {
    stop();
    ++serial;
    up = true;
    resolve_conflicts = resolves_conflicts;
    rules = {};
    input_[0].restart(wire::socket_kind::data);
    input_[1].restart(wire::socket_kind::meta);
    for (auto& each : input_) {
        each.set_rules(rules);
        each.set_digest_bytes(0);
    }
    last_received = {context_.now(), context_.now()};
    send_blocked_since = {never, never};
}

void link::stop() {
    paused_by_.clear();
    sends_first_ = false;
    buffer_bytes_ = sent_bytes_ = 0;
    sends_frames_ = compresses_ = false;
    up = false;
    stalled_ = {};
    send_blocked_since = {never, never};
    for (auto& queue : output_) {
        queue.clear();
    }
}

outgoing_packet* link::begin(channel which) {
    if (!up) {
        return nullptr;
    }
    if (which == channel::data && context_.has_send_buffer()) {
        output(which).make_room(3 * context_.memory.buffered_requests_max);
    }
    outgoing_packet* packet = output(which).take();
    if (packet == nullptr) {
        peer_.reconnect("too many packets are waiting to be sent");
    }
    return packet;
}

void link::push(channel which, outgoing_packet& packet) {
    output(which).push(packet);
    note_queued(which);
}

void link::note_queued(channel which) {
    instant& since = send_blocked_since[static_cast<std::size_t>(which)];
    // A single packet on the meta connection is mostly a PING or its answer.
    if (which == channel::data || since != never) {
        peer_.keepalive.packet_queued();
    }
    if (since == never) {
        since = context_.now();
    }
    peer_.sockets.want_send(which);
}

// A packet behind a backlog has to wait anyway, so a single write never waits for another thread.
// A checksum, or the digest of a small packet, costs too little to be worth the handover.
void link::add_digest(std::string_view algorithm, const_byte_span data, byte_span place) {
    constexpr std::size_t large_bytes = std::size_t{128} << 10U;
    const bool can_wait = data.size() >= large_bytes &&
                          queued_bytes(channel::data) >= large_bytes &&
                          !options::is_checksum(algorithm);
    if (!can_wait || !peer_.sockets.digest_later(algorithm, data, place)) {
        const wire::digest digest = digest_of(algorithm, data);
        LOCKSTEP_CHECK(digest.size == place.size());
        std::ranges::copy(digest.view(), place.begin());
    }
}

void link::send_data(peer_volume& about, wire::command code, const wire::data_header& head,
                     const_byte_span data, const buffer_ref& hold, app_request* write) {
    const auto size = static_cast<std::uint32_t>(data.size());
    if (code != wire::command::data && wire::carries_blocks(code)) { // see sent_writes::send()
        about.counters.sent_sectors += size / 512;
    }
    const std::string_view algorithm = peer_.handshake.integrity_algorithm();
    const std::uint32_t digest_bytes =
        algorithm.empty() ? 0 : options::digest_bytes(algorithm).value_or(0);
    outgoing_packet* const packet = begin(channel::data);
    if (packet == nullptr) {
        return;
    }
    const std::size_t fixed =
        wire::encode_packet(packet->head, rules, about.number, code, head, size + digest_bytes);
    if (digest_bytes > 0) {
        add_digest(algorithm, data, byte_span(packet->head).subspan(fixed, digest_bytes));
    }
    packet->head_size = static_cast<std::uint32_t>(fixed) + digest_bytes;
    packet->data = data.data();
    packet->data_size = size;
    packet->hold = hold;
    packet->write = write;
    push(channel::data, *packet);
}

void link::send_empty(channel which, volume_number volume, wire::command code) {
    if (outgoing_packet* packet = begin(which)) {
        packet->head_size = static_cast<std::uint32_t>(
            wire::encode_empty_packet(packet->head, rules, volume, code));
        push(which, *packet);
    }
}

buffer_ref link::copy_of(const_byte_span bytes) {
    buffer_ref copy = context_.memory.peer.allocate_urgently(
        static_cast<std::uint32_t>(bytes.empty() ? 1 : bytes.size()));
    if (!copy) {
        peer_.reconnect("no memory for a packet");
        return {};
    }
    if (!bytes.empty()) {
        std::memcpy(copy.data(), bytes.data(), bytes.size());
    }
    return copy;
}

void link::send_encoded(channel which, const_byte_span bytes) {
    const std::size_t head = std::min(bytes.size(), outgoing_packet::head_bytes_max);
    const const_byte_span rest = bytes.subspan(head);
    buffer_ref hold;
    if (up && !rest.empty() && !(hold = copy_of(rest))) {
        return;
    }
    if (outgoing_packet* packet = begin(which)) {
        std::memcpy(packet->head.data(), bytes.data(), head);
        packet->head_size = static_cast<std::uint32_t>(head);
        packet->data = rest.empty() ? nullptr : hold.data();
        packet->data_size = static_cast<std::uint32_t>(rest.size());
        packet->hold = std::move(hold);
        push(which, *packet);
    }
}

outgoing_packet* link::frame(channel which, volume_number volume, wire::command code,
                             const_byte_span payload, buffer_ref hold) {
    outgoing_packet* packet = begin(which);
    if (packet == nullptr) {
        return nullptr;
    }
    const auto size = static_cast<std::uint32_t>(payload.size());
    byte_writer writer(packet->head);
    wire::encode_header(writer, wire::make_header(rules, volume, code, size));
    packet->head_size = static_cast<std::uint32_t>(writer.written());
    packet->data = payload.data();
    packet->data_size = size;
    packet->hold = std::move(hold);
    return packet;
}

void link::send_bytes(channel which, volume_number volume, wire::command code,
                      const_byte_span payload) {
    buffer_ref copy = copy_of(payload);
    if (!copy) {
        return;
    }
    const const_byte_span copied(copy.data(), payload.size());
    if (outgoing_packet* packet = frame(which, volume, code, copied, std::move(copy))) {
        push(which, *packet);
    }
}

void link::send_in_train(volume_number volume, wire::command code, const_byte_span payload,
                         buffer_ref hold) {
    if (outgoing_packet* packet = frame(channel::data, volume, code, payload, std::move(hold))) {
        output(channel::data).push_to_train(*packet);
        note_queued(channel::data);
    }
}

void link::end_train() {
    output(channel::data).end_train();
    if (!idle(channel::data)) {
        note_queued(channel::data);
    }
}

std::size_t link::gather(channel which, std::span<output_segment> segments) const {
    return output(which).gather(segments);
}

void link::sent(channel which, std::size_t bytes) {
    const auto index = static_cast<std::size_t>(which);
    if (!up || bytes == 0) {
        return;
    }
    sent_bytes_ += which == channel::data ? bytes : 0;
    output(which).sent(bytes, peer_.sent);
    send_blocked_since[index] = output(which).empty() ? never : context_.now();
    if (which == channel::data) {
        sends_first_ = false;
        peer_.keepalive.data_sent();
        if (output(which).empty()) {
            peer_.transfers.queue_ran_dry();
        }
        peer_.exchange.queue_moved();
    }
}

void link::consume(channel which, const_byte_span& bytes) {
    const auto index = static_cast<std::size_t>(which);
    wire::packet_stream& stream = input_[index];
    const std::uint64_t connection = serial;
    while (up && connection == serial) {
        if (held(which)) {
            stalled_[index] = true;
            return;
        }
        const auto step = stream.take(bytes);
        if (!step) {
            peer_.receiver.malformed(which, step.error());
            return;
        }
        switch (*step) {
        case wire::packet_stream::step::more:
            return;
        case wire::packet_stream::step::packet:
            if (stream.head().code == wire::command::frames_follow) {
                peer_.sockets.receive_frames();
                stalled_[index] = true;
                return;
            }
            peer_.receiver.packet(which, stream.head(), stream.payload());
            break;
        case wire::packet_stream::step::data:
        case wire::packet_stream::step::blocked:
            if (!peer_.receiver.place_data(stream)) {
                stalled_[index] = true;
                return;
            }
            break;
        case wire::packet_stream::step::filled:
            peer_.receiver.data_packet(stream);
            break;
        }
    }
}

bool link::held(channel which) const {
    return which == channel::data && (data_holds_ > 0 || sends_first_ || !paused_by_.empty()) &&
           input_[static_cast<std::size_t>(which)].between_packets();
}

std::size_t link::receive(channel which, const_byte_span bytes) {
    if (!up) {
        return bytes.size();
    }
    const auto index = static_cast<std::size_t>(which);
    if (which == channel::meta && peer_.handshake.before_parameters()) {
        // How its headers look is not agreed yet; the peer may be a step ahead.
        stalled_[index] = true;
        return 0;
    }
    if (held(which)) {
        stalled_[index] = true;
        return 0;
    }
    const std::size_t offered = bytes.size();
    last_received[index] = context_.now();
    stalled_[index] = false;
    const std::uint64_t connection = serial;
    consume(which, bytes);
    // What a dropped connection brought is of no interest any more.
    return up && connection == serial ? offered - bytes.size() : offered;
}

byte_span link::receive_target(channel which) {
    return up ? input_[static_cast<std::size_t>(which)].target() : byte_span{};
}

void link::received_in_place(channel which, std::size_t count) {
    const auto index = static_cast<std::size_t>(which);
    if (!up) {
        return;
    }
    last_received[index] = context_.now();
    input_[index].put_in_place(count);
    const_byte_span nothing;
    consume(which, nothing);
}

bool link::may_have_backlog() const {
    return peer_.net.protocol == options::protocol::a &&
           peer_.handshake.peer_knows(rule_follows_backlog);
}

instant link::last_progress() {
    const std::uint64_t waiting = peer_.sockets.buffered_bytes();
    const bool has_backlog = std::exchange(had_backlog_, waiting != 0) || waiting != 0;
    const std::uint64_t passed = sent_bytes_ - waiting;
    if (std::exchange(passed_bytes_, passed) != passed && has_backlog) {
        passed_at_ = context_.now();
    }
    const bool is_asynchronous =
        peer_.net.protocol == options::protocol::a && peer_.handshake.peer_is_lockstep();
    return std::max(passed_at_, is_asynchronous ? peer_.transfers.last_progress() : 0);
}

// As in DRBD, sndbuf-size bounds what protocol A can lose, unless the user has chosen a buffer too.
static std::uint64_t send_buffer_bytes(const options::net_options& net) {
    const bool is_chosen = net.written.buffer_size ||
                           net.buffer_size_sectors != options::net_options{}.buffer_size_sectors;
    return net.sndbuf_size == 0 || is_chosen ? std::uint64_t{net.buffer_size_sectors} * 512 : 0;
}

void link::follow_options() {
    const options::net_options& net = peer_.net;
    const bool is_buffered =
        up && net.protocol == options::protocol::a && peer_.handshake.peer_is_lockstep();
    const std::uint64_t wanted = is_buffered ? send_buffer_bytes(net) : 0;
    if (std::exchange(buffer_bytes_, wanted) != wanted) {
        peer_.sockets.set_send_buffer(wanted);
    }
    const bool compresses =
        net.compress && peer_.is_connected() && peer_.handshake.peer_knows(rule_decompresses);
    if (compresses && !std::exchange(sends_frames_, true)) {
        send_empty(channel::data, 0, wire::command::frames_follow);
        peer_.sockets.send_frames_from(sent_bytes_ + queued_bytes(channel::data));
    }
    if (std::exchange(compresses_, compresses) != compresses) {
        peer_.sockets.set_compression(compresses);
    }
    output(channel::data).shrink();
}

void link::end_pause(volume_number by) {
    if (paused_by_.erase(by) != 0) {
        resume_receiving();
    }
}

void link::resume_receiving() {
    for (const channel which : {channel::data, channel::meta}) {
        bool& stalled = stalled_[static_cast<std::size_t>(which)];
        if (!stalled || !up) {
            continue;
        }
        const std::uint32_t size = input(which).data_bytes();
        const bool possible = which == channel::meta
                                  ? !peer_.handshake.before_parameters()
                                  : !held(which) && peer_.requests.can_take() &&
                                        (size == 0 || context_.memory.peer.available(size));
        if (possible) {
            stalled = false;
            peer_.sockets.want_receive(which);
        }
    }
}

} // namespace lockstep::replica
