// Any text as the definition of a guest. A guest without changes leaves its definition as it is.
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "daemon/services/guests/domain.hpp"

using namespace lockstep::guests;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string text = "<domain><devices>" +
                             std::string(reinterpret_cast<const char*>(data), size) +
                             "</devices></domain>";
    if (parse_domain(text, "f")) {
        (void)with_chains(text, "f", [](const disk&) {
            return std::vector<image>{{"/a", "qcow2"}, {"/b", "raw"}};
        });
        (void)with_changes(text, "f", "<domain><devices/></domain>", text);
        if (with_changes(text, "f", text, text) != text) {
            std::abort();
        }
    }
    return 0;
}
