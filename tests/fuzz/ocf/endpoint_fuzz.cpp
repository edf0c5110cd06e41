// The list of connections lies on the service's file system. What it yields has a port.
#include <cstdlib>

#include "ocf/connections/tickles.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string text(reinterpret_cast<const char*>(data), size);
    for (const int family : {AF_INET, AF_INET6}) {
        const auto found = lockstep::ocf::endpoint_in(text, family);
        if (found && (found->port == 0 || found->host.family != family)) {
            std::abort();
        }
    }
    return 0;
}
