// Any bytes as the record of a copy.
#include <cstdint>
#include <cstdlib>

#include "daemon/cli/transfer/copy_record.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace lockstep::transfer;
    const auto read = decode_copy_record({reinterpret_cast<const char*>(data), size});
    if (read && action_for(*read, {}, read->copies) != copy_action::copy) {
        std::abort();
    }
    return 0;
}
