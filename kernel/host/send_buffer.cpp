#include "kernel/host/send_buffer.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace lockstep::host {

using replica::channel;

constexpr std::size_t idle_chunk_bytes = std::size_t{64} << 10;
constexpr std::size_t busy_chunk_bytes = std::size_t{2} << 20; // a huge page
constexpr instant collect_time_max = 2 * millisecond;
constexpr std::uint64_t collect_bytes_max = std::uint64_t{48} << 10;
constexpr instant release_after = 5 * second;

send_buffer::send_buffer(event_loop& loop, link_user& user, socket_calls socket)
    : link_filter(user), loop_(loop), socket_(std::move(socket)) {}

send_buffer::~send_buffer() {
    loop_.remove(fill_later_);
    loop_.clear_timer(collecting_);
    loop_.clear_timer(idle_);
}

void send_buffer::forget_link() {
    limit_ = buffered_ = 0;
    lends_ = false;
    chunks_.clear();
    spare_.reset();
    loop_.remove(fill_later_);
    loop_.clear_timer(collecting_);
    loop_.clear_timer(idle_);
}

void send_buffer::set_limit(std::uint64_t bytes) {
    limit_ = bytes;
    want_send();
}

void send_buffer::want_send() {
    limit_ == 0 ? socket_.want_send() : loop_.defer(fill_later_);
}

bool send_buffer::add_chunk() {
    if (spare_) {
        chunks_.push_back({*std::exchange(spare_, std::nullopt)});
    } else if (auto made =
                   memory_arena::create(chunks_.empty() ? idle_chunk_bytes : busy_chunk_bytes)) {
        chunks_.push_back({std::move(*made)});
    } else {
        return false;
    }
    loop_.set_timer(idle_, loop_.now() + release_after);
    return true;
}

std::size_t send_buffer::append(const_byte_span bytes) {
    const std::size_t offered = bytes.size();
    while (!bytes.empty() && buffered_ < limit_) {
        const bool is_full =
            chunks_.empty() || chunks_.back().end == chunks_.back().memory.bytes().size();
        if (is_full && !add_chunk()) {
            break;
        }
        chunk& last = chunks_.back();
        const byte_span room = last.memory.bytes().subspan(last.end);
        const std::size_t count =
            std::min<std::uint64_t>({bytes.size(), room.size(), limit_ - buffered_});
        std::ranges::copy(bytes.first(count), room.begin());
        last.end += count;
        buffered_ += count;
        bytes = bytes.subspan(count);
    }
    return offered - bytes.size();
}

void send_buffer::flush() {
    loop_.clear_timer(collecting_);
    flushed_at_ = loop_.now();
    socket_.send_now();
}

void send_buffer::stop_collecting() {
    if (collecting_.set) {
        flush();
    }
}

void send_buffer::fill() {
    std::array<replica::output_segment, link_stream::segments_max> segments;
    const std::size_t count =
        lends_ || buffered_ >= limit_ ? 0 : user().gather(channel::data, segments);
    std::size_t taken = 0;
    for (const replica::output_segment& each : std::span(segments).first(count)) {
        const std::size_t appended = append({each.bytes, each.size});
        taken += appended;
        if (appended < each.size) {
            break;
        }
    }
    if (taken == 0) {
        if (count != 0 && buffered_ == 0) {
            set_limit(0); // there is no memory at all
        }
        return;
    }
    const std::uint64_t link = resets();
    if (buffered_ >= std::min(collect_bytes_max, limit_) ||
        loop_.now() >= flushed_at_ + collect_time_max) {
        flush();
    } else {
        loop_.set_timer(collecting_, flushed_at_ + collect_time_max);
    }
    if (link == resets()) {
        user().sent(channel::data, taken);
        want_send();
    }
}

std::size_t send_buffer::gather(channel which, std::span<replica::output_segment> segments) {
    if (which != channel::data) {
        return user().gather(which, segments);
    }
    if (limit_ == 0 && buffered_ == 0) {
        const std::size_t count = user().gather(which, segments);
        lends_ = count != 0;
        return count;
    }
    std::size_t count = 0;
    for (const chunk& each : chunks_) {
        if (each.begin == each.end || count == std::min<std::size_t>(segments.size(), 4)) {
            break;
        }
        segments[count++] = {each.memory.bytes().data() + each.begin, each.end - each.begin};
    }
    return count;
}

void send_buffer::sent(channel which, std::size_t bytes) {
    if (which != channel::data) {
        user().sent(which, bytes);
        return;
    }
    if (limit_ != 0) {
        loop_.defer(fill_later_);
    }
    if (std::exchange(lends_, false)) {
        user().sent(which, bytes);
        return;
    }
    buffered_ -= bytes;
    while (bytes > 0) {
        chunk& first = chunks_.front();
        const std::size_t count = std::min(bytes, first.end - first.begin);
        first.begin += count;
        bytes -= count;
        if (first.begin == first.end && chunks_.size() == 1) {
            first.begin = first.end = 0;
        } else if (first.begin == first.end) {
            if (first.memory.bytes().size() == busy_chunk_bytes) {
                spare_ = std::move(first.memory);
            }
            chunks_.pop_front();
        }
    }
}

void send_buffer::release_idle_memory() {
    spare_.reset();
    if (buffered_ != 0) {
        loop_.set_timer(idle_, loop_.now() + release_after);
    } else if (!chunks_.empty() && chunks_.front().memory.bytes().size() == busy_chunk_bytes) {
        chunks_.clear();
    }
}

} // namespace lockstep::host
