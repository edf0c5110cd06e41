#include "agent/config/unsupported.hpp"
#include "daemon/cli/doctor/checks.hpp"
#include "daemon/cli/doctor/drbd_options.hpp"

namespace lockstep::doctor {

void check_mesh_options(const setup& all, findings& into) {
    for (const auto& each : all.drbd.resources) {
        for (const error& why : config::unsupported_options(*each)) {
            into.error(why.where, why.what, why.remedy);
        }
    }
}

} // namespace lockstep::doctor
