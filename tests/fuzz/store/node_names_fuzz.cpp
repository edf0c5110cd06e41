// Any bytes as the stored names of the nodes: what is accepted survives a round trip.
#include <cstdint>
#include <cstdlib>

#include "daemon/cluster/store/node_names.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace lockstep::daemon;
    if (const auto names = parse_node_names({reinterpret_cast<const char*>(data), size})) {
        const auto again = parse_node_names(encode_node_names(*names));
        if (!again || *again != *names) {
            std::abort();
        }
    }
    return 0;
}
