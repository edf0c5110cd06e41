#include "kernel/host/compressed_frames.hpp"

#include <zstd.h>

#include <algorithm>

#include <fmt/format.h>

#include "kernel/base/check.hpp"

namespace lockstep::host {

constexpr std::size_t frame_header_bytes = 4;
constexpr std::uint32_t compressed_flag = 1U << 31U;
constexpr std::size_t compressed_bytes_min = 512; // smaller frames hold only headers
constexpr unsigned sample_pause_max = 32;
constexpr int zstd_level = 1;

frame_encoder::frame_encoder()
    : context_(ZSTD_createCCtx(), ZSTD_freeCCtx), plain_(frame_header_bytes + frame_bytes_max),
      packed_(plain_.size()) {
    LOCKSTEP_CHECK(context_ != nullptr);
}

byte_span frame_encoder::input() {
    return byte_span(plain_).subspan(frame_header_bytes);
}

const_byte_span frame_encoder::encode(std::size_t size, bool compresses) {
    LOCKSTEP_CHECK(size > 0 && size <= frame_bytes_max);
    if (compresses && size >= compressed_bytes_min && frames_to_skip_-- == 0) {
        // A result that saves less than a tenth does not fit.
        const std::size_t packed =
            ZSTD_compressCCtx(context_.get(), packed_.data() + frame_header_bytes, size - size / 10,
                              input().data(), size, zstd_level);
        const bool has_shrunk = ZSTD_isError(packed) == 0;
        frames_to_skip_ = pause_ = has_shrunk ? 0 : std::clamp(2 * pause_, 1U, sample_pause_max);
        if (has_shrunk) {
            store_big(packed_.data(), compressed_flag | static_cast<std::uint32_t>(packed));
            return const_byte_span(packed_).first(frame_header_bytes + packed);
        }
    }
    store_big(plain_.data(), static_cast<std::uint32_t>(size));
    return const_byte_span(plain_).first(frame_header_bytes + size);
}

frame_decoder::frame_decoder()
    : context_(ZSTD_createDCtx(), ZSTD_freeDCtx), frame_(frame_header_bytes + frame_bytes_max),
      plain_(frame_bytes_max) {
    LOCKSTEP_CHECK(context_ != nullptr);
}

bool frame_decoder::fill(const_byte_span& bytes, std::size_t size) {
    const std::size_t count = std::min(bytes.size(), size - std::min(size, filled_));
    std::ranges::copy(bytes.first(count), frame_.data() + filled_);
    filled_ += count;
    bytes = bytes.subspan(count);
    return filled_ >= size;
}

result<const_byte_span> frame_decoder::take(const_byte_span& bytes) {
    if (!fill(bytes, frame_header_bytes)) {
        return const_byte_span{};
    }
    const auto header = load_big<std::uint32_t>(frame_.data());
    const std::size_t size = header & ~compressed_flag;
    if (size == 0 || size > frame_bytes_max) {
        return fail(fmt::format("a frame has {} bytes, expected 1 to {}", size, frame_bytes_max));
    }
    if (!fill(bytes, frame_header_bytes + size)) {
        return const_byte_span{};
    }
    filled_ = 0;
    const const_byte_span body = const_byte_span(frame_).subspan(frame_header_bytes, size);
    if ((header & compressed_flag) == 0) {
        return body;
    }
    const std::size_t plain =
        ZSTD_decompressDCtx(context_.get(), plain_.data(), plain_.size(), body.data(), size);
    if (ZSTD_isError(plain) != 0 || plain == 0) {
        return fail(fmt::format("a frame cannot be decompressed: {}",
                                plain == 0 ? "it is empty" : ZSTD_getErrorName(plain)));
    }
    return const_byte_span(plain_).first(plain);
}

} // namespace lockstep::host
