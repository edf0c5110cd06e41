// Any text as Pacemaker's configuration, with whatever constraint is in it; as what a device says
// of its disks; and as what lockstepd wishes of the constraints and the scores.
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "daemon/pacemaker/cib/definitions.hpp"
#include "daemon/pacemaker/cib/peer_constraint.hpp"
#include "daemon/pacemaker/fence_handlers/disks.hpp"
#include "daemon/pacemaker/fence_handlers/wishes.hpp"
#include "daemon/pacemaker/scores/attributes.hpp"

using namespace lockstep;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    fence_handlers::disks_of_proc(text, "0 1");
    static_cast<void>(cib::xml_of_definitions(text, size % 2 == 0));
    const auto events = fence_handlers::disks_of_events(text, "r0");
    const auto wishes = fence_handlers::parse_wishes(text);
    const auto scored = scores::parse_scores(text);
    const auto read = cib::parse_configuration(text, "f");
    if ((!read && read.error().where.empty()) || (!events && events.error().text().empty()) ||
        (!wishes && wishes.error().where.empty()) || (!scored && scored.error().where.empty())) {
        std::abort();
    }
    for (const cib::location& each : read ? read->locations : std::vector<cib::location>{}) {
        const cib::constraint_name name = {each.resource, each.id, "Master"};
        cib::find_constraint(*read, name);
        cib::patch_to_remove(*read, name);
    }
    return 0;
}
