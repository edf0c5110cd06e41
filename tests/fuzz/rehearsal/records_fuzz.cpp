// Any bytes as the results of rehearsals, and as the log of a step.
#include <cstdint>
#include <cstdlib>

#include "daemon/services/rehearsal/record.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace lockstep::rehearsal;
    const std::string text(reinterpret_cast<const char*>(data), size);
    records all = decode_records(text).value_or(records{});
    all["r0"].last.log = text;
    for (const auto& [name, its] : all) {
        static_cast<void>(its.last.cause());
        static_cast<void>(its.is_due(std::chrono::hours(24), 1'800'000'000));
    }
    if (!decode_records(encode(all))) {
        std::abort();
    }
    return 0;
}
