// Any bytes as frames: the decoder refuses them or stays within its limit. As a stream, they come
// back unchanged.
#include <algorithm>

#include "kernel/base/check.hpp"
#include "kernel/host/compressed_frames.hpp"

using namespace lockstep;
using namespace lockstep::host;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const const_byte_span bytes = std::as_bytes(std::span(data, std::min(size, frame_bytes_max)));
    frame_decoder foreign;
    for (const_byte_span rest = bytes; !rest.empty();) {
        const auto plain = foreign.take(rest);
        if (!plain) {
            break;
        }
        LOCKSTEP_CHECK(plain->size() <= frame_bytes_max);
    }
    if (!bytes.empty()) {
        frame_encoder encoder;
        std::ranges::copy(bytes, encoder.input().begin());
        const_byte_span frame = encoder.encode(bytes.size(), true);
        frame_decoder decoder;
        const auto plain = decoder.take(frame);
        LOCKSTEP_CHECK(plain && frame.empty() && std::ranges::equal(*plain, bytes));
    }
    return 0;
}
