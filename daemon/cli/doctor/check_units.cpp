#include <fmt/format.h>

#include "daemon/cli/doctor/checks.hpp"

namespace lockstep::doctor {

void check_units(const setup& all, findings& into) {
    for (const boot_unit& each : all.boot_units) {
        into.warning(each.where,
                     fmt::format("{} also starts at boot, without its replicated data", each.unit),
                     fmt::format("disable it and any service that starts it; see systemctl "
                                 "list-dependencies --reverse {}",
                                 each.unit));
    }
    if (all.drbd_service_is_disabled && !all.by_lockstepd.empty()) {
        into.warning("drbd.service",
                     "the unit is disabled, so this node's replicas stay down after a reboot",
                     "systemctl enable drbd");
    }
    for (const idle_unit& each : all.idle_units) {
        const std::string what = fmt::format(
            "{} runs nothing itself: the unit stays active when the service fails", each.unit);
        const std::string remedy = each.members.empty()
                                       ? "name the unit that runs it, as in postgresql@15-main"
                                       : fmt::format("name {} in its place", each.members);
        if (each.by_pacemaker || each.members.empty()) {
            into.error(each.where, what, remedy);
        } else {
            into.warning(each.where, what, remedy);
        }
    }
}

} // namespace lockstep::doctor
