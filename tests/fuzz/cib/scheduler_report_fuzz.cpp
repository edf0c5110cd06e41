// Any text as a report of Pacemaker's scheduler, and as SBD's configuration. A forecast that names
// no obstacle names a successor.
#include <cstdint>
#include <cstdlib>

#include "daemon/pacemaker/forecast/forecast.hpp"
#include "daemon/pacemaker/forecast/sbd_settings.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace lockstep;
    const std::string text(reinterpret_cast<const char*>(data), size);
    if (forecast::sbd_watchdog_timeout("SBD_WATCHDOG_TIMEOUT=" + text).count() < 0) {
        std::abort();
    }
    // Random bytes seldom make a document, so they are also tried as the inside of one.
    for (const std::string& each :
         {text, "<r><nodes><node name='a' online='true' type='member'/></nodes><resources>" + text +
                    "</resources></r>"}) {
        const auto report = forecast::parse_report(each, "fuzz");
        if (!report) {
            continue;
        }
        forecast::evidence seen{{}, *report, {{"a", *report}}, {}, false, {{"a", {"power"}}}};
        seen.configuration.resources.push_back({"p", "", {{"drbd_resource", "r0"}}, {}, {}, "c"});
        seen.configuration.collections.push_back({"c", true, true, {}, {}});
        const auto made = forecast::forecast_for(seen, "r0", {"a", "b"});
        if (made.down.empty() && made.obstacle.empty() && made.successor.empty()) {
            std::abort();
        }
    }
    return 0;
}
