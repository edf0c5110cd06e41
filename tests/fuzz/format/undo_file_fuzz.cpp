// Any bytes as an undo file: what is accepted encodes to the same bytes, and a torn record is
// refused.
#include <algorithm>

#include "kernel/format/undo_file.hpp"

using namespace lockstep;
using namespace lockstep::format;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const const_byte_span bytes = std::as_bytes(std::span(data, std::min(size, undo_block_bytes)));
    if (const auto header = decode_undo_header(bytes)) {
        LOCKSTEP_CHECK(std::ranges::equal(encode(*header), bytes.first(undo_header_bytes)));
    }
    std::array<std::byte, undo_block_bytes> block{};
    std::ranges::copy(bytes, block.begin());
    undo_record record = encode_undo_record(size, block);
    LOCKSTEP_CHECK(decode_undo_record(record) == size);
    record.at(size % record.size()) ^= std::byte{1};
    LOCKSTEP_CHECK(!decode_undo_record(record));
    return 0;
}
