// Any bytes as a version of the configuration files, and as a message about one.
#include <cstdint>
#include <cstdlib>
#include <span>

#include "daemon/config/version.hpp"
#include "kernel/base/bytes.hpp"
#include "kernel/base/crc32c.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace lockstep;
    const std::string text(reinterpret_cast<const char*>(data), size);
    std::string framed = "LSCV\1" + text;
    const std::uint32_t checksum = crc32c(std::as_bytes(std::span(framed)));
    framed.resize(framed.size() + sizeof checksum);
    store_big(reinterpret_cast<std::byte*>(framed.data() + framed.size() - sizeof checksum),
              checksum);
    const auto version = apply::decode_version(framed);
    const auto message = apply::decode_message("LSCF" + text);
    if ((version && apply::decode_version(apply::encode(*version)) != *version) ||
        (message && apply::encode(*message) != "LSCF" + text)) {
        std::abort();
    }
    return 0;
}
