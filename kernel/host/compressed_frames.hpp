// The frames of a compressed connection. Each has a big-endian u32, whose top bit says that the
// body is compressed and whose other bits give its size. A compressed body is one zstd frame that
// depends on no other. A body holds 1 to 128 KiB of the stream, and is no larger itself.
#pragma once

#include <memory>
#include <vector>

#include "kernel/base/bytes.hpp"
#include "kernel/base/error.hpp"

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace lockstep::host {

inline constexpr std::size_t frame_bytes_max = std::size_t{128} << 10;

class frame_encoder {
public:
    frame_encoder();

    // The caller puts the next bytes of the stream here.
    byte_span input();
    // Returns the frame for the first `size` of them, which is valid until input() is changed.
    const_byte_span encode(std::size_t size, bool compresses);
    // The next frame will not be compressed, because recent data did not shrink.
    bool is_pausing() const { return frames_to_skip_ != 0; }

private:
    std::unique_ptr<ZSTD_CCtx_s, std::size_t (*)(ZSTD_CCtx_s*)> context_;
    std::vector<std::byte> plain_; // both begin with room for the header
    std::vector<std::byte> packed_;
    // Incompressible data are only sampled, with pauses that double.
    unsigned pause_ = 0;
    unsigned frames_to_skip_ = 0;
};

class frame_decoder {
public:
    frame_decoder();

    // Takes bytes up to the end of a frame, and returns its part of the stream, which is valid
    // until the next call. Empty: all bytes were taken, and the frame needs more.
    result<const_byte_span> take(const_byte_span& bytes);

private:
    bool fill(const_byte_span& bytes, std::size_t size);

    std::unique_ptr<ZSTD_DCtx_s, std::size_t (*)(ZSTD_DCtx_s*)> context_;
    std::vector<std::byte> frame_;
    std::size_t filled_ = 0;
    std::vector<std::byte> plain_;
};

} // namespace lockstep::host
