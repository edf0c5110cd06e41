// Any text as the block `services`: steps that can be run, or an error with its place.
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "daemon/config/service_settings.hpp"

using namespace lockstep;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    auto document = settings::parse_document({reinterpret_cast<const char*>(data), size}, "f");
    if (!document) {
        return 0;
    }
    const settings::statement services{{"services"}, "f:1", true, *std::move(document)};
    if (const auto declared = services::parse_declarations(services);
        !declared && declared.error().where.empty()) {
        std::abort();
    }
    const auto steps = services::parse_services(services, "r0");
    if (!steps) {
        if (steps.error().where.empty()) {
            std::abort();
        }
        return 0;
    }
    for (const services::service_step& each : *steps) {
        if (each.name.empty() || each.start_limit.count() <= 0 || each.stop_limit.count() <= 0) {
            std::abort();
        }
    }
    return 0;
}
