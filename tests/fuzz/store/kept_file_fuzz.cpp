// Any bytes as a file of the daemon's: what is found in it is a part of it.
#include <cstdint>
#include <cstdlib>

#include "daemon/cluster/store/kept_file.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const lockstep::const_byte_span file(reinterpret_cast<const std::byte*>(data), size);
    const auto content = lockstep::daemon::parse_kept(file);
    if (content && (content->data() < file.data() ||
                    content->data() + content->size() > file.data() + file.size())) {
        std::abort();
    }
    return 0;
}
