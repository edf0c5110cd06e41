// Any text as what systemctl tells of units, and as what a command of data-paths prints.
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "daemon/services/facts/data_report.hpp"
#include "daemon/services/facts/unit_family.hpp"

using namespace lockstep;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    if (facts::parse_unit_family(text).contains("")) {
        std::abort(); // every process without a unit would belong to the service
    }
    if (const auto report = facts::parse_data_report(text)) {
        for (const std::string& each : report->paths) {
            if (!each.starts_with('/')) {
                std::abort();
            }
        }
    }
    return 0;
}
