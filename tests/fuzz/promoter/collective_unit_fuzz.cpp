// Any text as what systemctl tells of a unit.
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "daemon/services/steps/collective_unit.hpp"

using namespace lockstep::services;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const collective_unit its = parse_collective_unit({reinterpret_cast<const char*>(data), size});
    if (!its.runs_nothing && !its.members.empty()) {
        std::abort(); // one that runs something is never judged by others
    }
    for (const std::string& each : its.members) {
        if (each.find_first_of(" \n") != each.npos) {
            std::abort();
        }
    }
    return 0;
}
