// Any text as what an engine reports of containers and volumes. No key may leave its directory.
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "daemon/services/containers/project_health.hpp"

using namespace lockstep::containers;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    auto all = parse_containers(text).value_or(std::vector<container>{});
    (void)apply_volumes(text, all);
    duties expected;
    examine(all, expected);
    for (const container& it : all) {
        for (const mount& each : it.mounts) {
            if (const std::string key = key_of(it, each);
                key.empty() || key.starts_with('.') || key.find('/') != std::string::npos) {
                std::abort();
            }
        }
    }
    return 0;
}
