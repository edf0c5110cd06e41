// Any text as a daemon's message or notes: refused, or what is written of it can be read again.
#include <cstdint>
#include <cstdlib>

#include "daemon/supervision/messages.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace lockstep::supervision;
    const std::string text(reinterpret_cast<const char*>(data), size);
    for (const std::string& each : {text, R"({"exclusion":{"node":)" + text + "}}",
                                    R"({"history":[],"maintenance":[)" + text + "]}"}) {
        if (const auto read = decode_message(each); read && !decode_message(encode(*read))) {
            std::abort();
        }
        if (const auto read = decode_notes(each); read && !decode_notes(encode(*read))) {
            std::abort();
        }
    }
    return 0;
}
