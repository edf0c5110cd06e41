#include "kernel/host/link_compression.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

namespace lockstep::host {

using replica::channel;

void link_compression::forget_link() {
    worker_.cancel();
    plain_sent_ = 0;
    frames_from_.reset();
    compresses_ = receives_frames_ = false;
    unsent_ = undelivered_ = {};
}

void link_compression::send_frames_from(std::uint64_t offset) {
    frames_from_ = offset;
    encoder_.emplace();
}

void link_compression::receive_frames() {
    if (!std::exchange(receives_frames_, true)) {
        decoder_.emplace();
    }
}

std::size_t link_compression::gather_plain(std::span<replica::output_segment> segments) {
    const std::size_t count = user().gather(channel::data, segments);
    if (!frames_from_) {
        return count;
    }
    std::size_t used = 0;
    for (std::uint64_t left = *frames_from_ - plain_sent_; used < count && left > 0; ++used) {
        segments[used].size = std::min<std::uint64_t>(segments[used].size, left);
        left -= segments[used].size;
    }
    return used;
}

void link_compression::make_frame() {
    std::array<replica::output_segment, link_stream::segments_max> segments;
    const byte_span input = encoder_->input();
    frame_plain_ = 0;
    for (const auto& each : std::span(segments).first(user().gather(channel::data, segments))) {
        const std::size_t count = std::min(each.size, input.size() - frame_plain_);
        std::copy_n(each.bytes, count, input.data() + frame_plain_);
        frame_plain_ += count;
    }
    // A full frame means that data are waiting, so the handover delays no single small write.
    const bool is_slow = frame_plain_ == frame_bytes_max && compresses_ && !encoder_->is_pausing();
    if (is_slow && worker_.run([this] { unsent_ = encoder_->encode(frame_bytes_max, true); },
                               [this] { calls_.want_send(); })) {
        return;
    }
    if (frame_plain_ != 0) {
        unsent_ = encoder_->encode(frame_plain_, compresses_);
    }
}

std::size_t link_compression::gather(channel which, std::span<replica::output_segment> segments) {
    if (which != channel::data) {
        return user().gather(which, segments);
    }
    if (plain_sent_ != frames_from_) {
        return gather_plain(segments);
    }
    if (!worker_.is_busy() && unsent_.empty()) {
        make_frame();
    }
    if (worker_.is_busy()) {
        return 0;
    }
    segments[0] = {unsent_.data(), unsent_.size()};
    return unsent_.empty() ? 0 : 1;
}

void link_compression::sent(channel which, std::size_t bytes) {
    if (which != channel::data || plain_sent_ != frames_from_) {
        plain_sent_ += which == channel::data ? bytes : 0;
        user().sent(which, bytes);
    } else if ((unsent_ = unsent_.subspan(bytes)).empty()) {
        user().sent(which, frame_plain_);
    }
}

byte_span link_compression::receive_target(channel which) {
    return which == channel::data && receives_frames_ ? byte_span{} : user().receive_target(which);
}

std::size_t link_compression::receive(channel which, const_byte_span bytes) {
    if (which != channel::data || !receives_frames_) {
        return user().receive(which, bytes);
    }
    const std::uint64_t link = resets();
    std::size_t taken = 0;
    for (; taken < bytes.size(); ++taken) {
        if (undelivered_.empty()) {
            const_byte_span rest = bytes.subspan(taken);
            const auto plain = decoder_->take(rest);
            if (!plain) {
                calls_.malformed(plain.error());
                user().link_lost(which, EPROTO);
            }
            if (!plain || plain->empty()) {
                return bytes.size();
            }
            undelivered_ = *plain;
            taken = bytes.size() - rest.size() - 1;
        }
        const std::size_t delivered = user().receive(which, undelivered_);
        if (link != resets()) {
            return bytes.size();
        }
        undelivered_ = undelivered_.subspan(delivered);
        if (!undelivered_.empty()) {
            break;
        }
    }
    return taken;
}

} // namespace lockstep::host
