// Any text as drbdlinks.conf: it is understood or refused, and what is refused is named with its
// place. Whatever is understood can be planned, and a plan taken back step by step.
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "agent/drbdlinks/configuration.hpp"
#include "agent/drbdlinks/plan.hpp"

using namespace lockstep;
using namespace lockstep::drbdlinks;

namespace {

void check(bool good) {
    if (!good) {
        std::abort();
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto calls = parse_calls({reinterpret_cast<const char*>(data), size}, "f");
    if (!calls) {
        check(calls.error().where.starts_with("f:"));
        return 0;
    }
    const auto read = understand(*calls);
    if (!read) {
        check(read.error().where.starts_with("f:") && read.error().code != 0);
        return 0;
    }
    for (const auto& each : read->links) {
        check(!each.source.empty() && !each.source.ends_with('/') && !each.destination.empty());
        check(each.source.find('\0') == std::string::npos);
        const auto steps =
            plan_start(each, ".kept", {at_source::something}, at_destination::directory);
        check(steps && steps->front() == step{action::rename, each.source, each.source + ".kept"});
        for (const step& one : *steps) {
            check(undo(*undo(one)) == one);
        }
    }
    check_places(*read);
    return 0;
}
