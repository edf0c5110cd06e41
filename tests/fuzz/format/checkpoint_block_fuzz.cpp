// Any superblock and last log block: what is read from them can be stored in a valid log block.
#include <algorithm>
#include <cstring>

#include "kernel/base/check.hpp"
#include "kernel/format/activity_log.hpp"
#include "kernel/format/checkpoint_block.hpp"
#include "kernel/format/superblock.hpp"

using namespace lockstep;
using namespace lockstep::format;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) {
        return 0;
    }
    std::array<std::byte, block_bytes> bytes = {};
    std::memcpy(bytes.data(), data, std::min(size, bytes.size()));
    store_big(bytes.data() + 60, data[0] % 2 == 0 ? magic_v08 : magic_v09);
    const checkpoint_block value = stored_checkpoints(bytes, bytes);
    encode(value, bytes);
    LOCKSTEP_CHECK(decode_al_block(bytes).valid && decode_checkpoint_block(bytes) == value);
    return 0;
}
