#include "kernel/replica/core/peer/bitmap_exchange.hpp"

#include <algorithm>
#include <utility>

#include "kernel/replica/core/resource_context.hpp"
#include "kernel/wire/run_length.hpp"

namespace lockstep::replica {

using wire::command;

namespace {

// Bitmap packets on their way at a time: the rest of the bitmap waits in the bitmap.
constexpr std::size_t queued_bytes_max = std::size_t{64} * 4096;

} // namespace

bitmap_exchange::bitmap_exchange(peer& with) : peer_(with), context_(with.context) {}

void bitmap_exchange::start_sending(peer_volume& target) {
    if (target.own.disk == nullptr || !peer_.link.up) {
        return;
    }
    break_off(target);
    target.bitmap_out.emplace(target.bits().bits(), peer_.link.rules);
    if (!target.bitmap_in) {
        target.bitmap_in.emplace(target.bits().bits(), peer_.link.rules);
    }
    send_more(target);
}

void bitmap_exchange::queue_moved() {
    // The one that has begun first: the others wait for its end.
    peer_.each_volume([this](peer_volume& each) {
        if (holds_channel(each)) {
            send_more(each);
        }
    });
    peer_.each_volume([this](peer_volume& each) {
        if (each.bitmap_out) {
            send_more(each);
        }
    });
}

bool bitmap_exchange::holds_channel(const peer_volume& target) const {
    return target.bitmap_out && target.bitmap_out->next_bit() > 0 &&
           !peer_.handshake.peer_is_lockstep();
}

void bitmap_exchange::send_more(peer_volume& target) {
    if (peer_.any_volume(
            [&](const peer_volume& each) { return &each != &target && holds_channel(each); })) {
        return;
    }
    while (target.bitmap_out && !target.bitmap_out->done()) {
        if (peer_.link.queued_bytes(channel::data) > queued_bytes_max || !send_one(target)) {
            return;
        }
    }
    if (target.bitmap_out && target.bitmap_out->done()) {
        target.bitmap_out.reset();
        peer_.link.end_train();
        sent_all(target);
    }
}

bool bitmap_exchange::send_one(peer_volume& target) {
    const bool has_room = context_.memory.peer.available(wire::bitmap_packet_bytes_max) ||
                          peer_.link.idle(channel::data);
    if (!peer_.link.up || !has_room) {
        return false;
    }
    wire::bitmap_transfer& transfer = *target.bitmap_out;
    const bitmap& bits = target.bits();
    std::array<std::byte, wire::bitmap_packet_bytes_max> payload;
    if (peer_.net.use_rle && peer_.link.rules.has_compressed_bitmap() && !transfer.covered()) {
        const auto part =
            wire::encode_runs(byte_span(payload).first(peer_.link.rules.bitmap_bytes()),
                              transfer.next_bit(), transfer.bit_count(), bits);
        if (part.payload_bytes > 0) {
            transfer.passed_runs(part.next_bit);
            send_packet(target, command::compressed_bitmap,
                        const_byte_span(payload).first(part.payload_bytes));
            return true;
        }
    }
    const std::size_t size = transfer.plain_bytes();
    if (size > 0) {
        bits.copy_words(transfer.next_word(), byte_span(payload).first(size));
    }
    transfer.passed_plain();
    send_packet(target, command::bitmap, const_byte_span(payload).first(size));
    return true;
}

void bitmap_exchange::send_packet(const peer_volume& target, command code,
                                  const_byte_span payload) {
    buffer_ref hold;
    if (!payload.empty()) {
        hold = context_.memory.peer.allocate(static_cast<std::uint32_t>(payload.size()));
        LOCKSTEP_CHECK(hold || peer_.link.idle(channel::data));
    }
    std::byte* const copy = hold ? hold.data() : reserve_.data();
    std::ranges::copy(payload, copy);
    peer_.link.send_in_train(target.number, code, {copy, payload.size()}, std::move(hold));
    if (peer_.handshake.peer_is_lockstep()) {
        peer_.link.end_train();
    }
}

void bitmap_exchange::packet_received(peer_volume& target, command code, const_byte_span payload) {
    const bool expected = target.state.connection == connection::wf_bitmap_s ||
                          target.state.connection == connection::wf_bitmap_t;
    if (target.state.connection == connection::wf_sync_uuid && !payload.empty()) {
        peer_.reconnect("the received bitmap belongs to a resync that the peer aborted: "
                        "reconnecting to compare the disks");
        return;
    }
    if (!expected || target.own.disk == nullptr) {
        // Late packets of a sync that our disk did not survive.
        context_.log(log_level::info, target, "unexpected bitmap packet ignored");
        return;
    }
    if (!target.bitmap_in) {
        target.bitmap_in.emplace(target.bits().bits(), peer_.link.rules);
    }
    wire::bitmap_transfer& transfer = *target.bitmap_in;
    if (code == command::bitmap) {
        if (const auto checked = transfer.check_plain(payload.size()); !checked) {
            peer_.receiver.malformed(channel::data, checked.error());
            return;
        }
        if (!payload.empty() && !target.bits().merge_words(transfer.next_word(), payload)) {
            peer_.receiver.malformed(channel::data,
                                     {"BITMAP: more than the device has", {}, {}, 0});
            return;
        }
        transfer.passed_plain();
    } else if (!take_runs(target, payload)) {
        return;
    }
    if (transfer.done()) {
        target.bitmap_in.reset();
        received_all(target);
    }
}

bool bitmap_exchange::take_runs(peer_volume& target, const_byte_span payload) {
    wire::bitmap_transfer& transfer = *target.bitmap_in;
    auto decoder = transfer.decode_runs(payload);
    if (!decoder) {
        peer_.receiver.malformed(channel::data, decoder.error());
        return false;
    }
    while (true) {
        const auto run = decoder->next();
        if (!run) {
            peer_.receiver.malformed(channel::data, run.error());
            return false;
        }
        if (!*run) {
            break;
        }
        if ((*run)->set) {
            target.bits().set_run((*run)->first, (*run)->count);
        }
    }
    transfer.passed_runs(decoder->next_bit());
    return true;
}

void bitmap_exchange::received_all(peer_volume& target) {
    if (target.state.connection == connection::wf_bitmap_t) {
        start_sending(target);
        target.bitmap_in.reset();
        return;
    }
    context_.plane->syncs.start_source(target);
}

void bitmap_exchange::sent_all(peer_volume& target) {
    if (target.state.connection == connection::wf_bitmap_t) {
        force_state(target, change_to(connection::wf_sync_uuid));
    }
}

// The in-kernel DRBD waits for the rest, and there is no word that tells it not to.
void bitmap_exchange::break_off(peer_volume& target) {
    if (holds_channel(target)) {
        peer_.sent.connect_again(
            "a bitmap transfer was aborted: reconnecting to compare the disks");
    }
    target.bitmap_out.reset();
}

void bitmap_exchange::stop(peer_volume& target) {
    break_off(target);
    target.bitmap_in.reset();
}

} // namespace lockstep::replica
