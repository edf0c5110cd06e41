// Any text as lockstep.conf: each mistake has a place and a remedy, and equals itself.
#include <cstdint>
#include <cstdlib>

#include "daemon/cli/lint/mistakes.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace lockstep;
    const std::string text(reinterpret_cast<const char*>(data), size);
    const lint::surroundings around{{"a"}, {{"a", {"b"}}}, false};
    for (const std::string& each : {text, "resource a { services {" + text + "} }",
                                    "fencing {" + text + "}", "handlers {" + text + "}"}) {
        auto accepted = lint::find_mistakes(each, "f", around);
        for (const lint::mistake& found : std::vector(accepted)) {
            if (found.what.where.empty() || found.what.remedy.empty() ||
                !lint::take_accepted(found, accepted)) {
                std::abort();
            }
        }
    }
    return 0;
}
