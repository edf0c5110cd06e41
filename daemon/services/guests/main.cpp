// lockstep-guest, which the recipe `libvirt` calls as /usr/lib/lockstep/recipes/libvirt.
#include <cstdio>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/services/guests/guest_service.hpp"
#include "daemon/services/guests/handover.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::guests;

constexpr const char* usage = "usage: libvirt choose RESOURCE GUEST\n"
                              "       libvirt data-paths|follow GUEST DIRECTORY\n"
                              "       libvirt hand-over|resume|finish GUEST\n"
                              "       libvirt adopt|start|stop|kill|check RESOURCE";

result<> run_for_resource(const std::string& verb, const guest_settings& of) {
    return verb == "adopt"   ? adopt(of)
           : verb == "start" ? start(of)
           : verb == "stop"  ? stop(of)
           : verb == "kill"  ? kill(of)
           : verb == "check" ? check(of)
                             : fail(usage);
}

result<> run(const std::vector<std::string>& given) {
    const std::string verb = given.empty() ? "" : given[0];
    if (given.size() == 3 && verb == "choose") {
        return check_movable(given[1], given[2]).map([] { std::puts("yes"); });
    }
    if (given.size() == 3 && verb == "data-paths") {
        return report_data({given[1], given[2]})
            .and_then(facts::to_text)
            .map([](const std::string& text) { fmt::print("{}", text); });
    }
    if (given.size() == 3 && verb == "follow") {
        return follow_disks({given[1], given[2]});
    }
    if (given.size() != 2) {
        return fail(usage);
    }
    if (verb == "hand-over" || verb == "resume" || verb == "finish") {
        return (verb == "resume" ? resume : verb == "finish" ? finish : hand_over)(given[1]);
    }
    return settings_of(given[1]).and_then(
        [&verb](const guest_settings& of) { return run_for_resource(verb, of); });
}

} // namespace

int main(int argc, char** argv) try {
    const result<> done = run({argv + 1, argv + argc});
    if (!done) {
        fmt::print(stderr, "{}\n", daemon::printable(done.error().text()));
    }
    return done ? 0 : 1;
} catch (const std::exception& problem) {
    std::fprintf(stderr, "%s\n", problem.what());
    return 1;
}
