// Any text as the status of a daemon: refused, or each of its resources has a sentence.
#include <cstdint>
#include <cstdlib>

#include "agent/status/overview.hpp"
#include "agent/status/verdict.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace lockstep::status;
    if (const auto cluster = parse_cluster_status({reinterpret_cast<const char*>(data), size})) {
        if (overview_of(*cluster).empty()) {
            std::abort();
        }
        for (const cluster_status::resource& each : cluster->resources) {
            if (verdict_of({*cluster}, each.name, std::nullopt).sentence.empty()) {
                std::abort();
            }
        }
    }
    return 0;
}
