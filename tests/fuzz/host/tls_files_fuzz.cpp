// Any tlshd.conf gives paths that survive the way from the keeper to the engine.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "kernel/tls/files.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace lockstep;
    const std::string text(reinterpret_cast<const char*>(data), size);
    static_cast<void>(tls::decode_files(text));
    const auto found = tls::parse_tlshd_config(
        {"tlshd.conf", "[authenticate.client]\n" + text.substr(0, text.find('\0'))});
    if (found && tls::decode_files(tls::encode_files(*found)).value() != *found) {
        std::abort();
    }
    return 0;
}
