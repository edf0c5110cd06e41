#include <fmt/format.h>

#include "daemon/doctor/checks.hpp"

namespace lockstep::doctor {

void check_mounts(const setup& all, findings& into) {
    for (const service_mount& inner : all.mounts) {
        for (const service_mount& outer : all.mounts) {
            const bool is_earlier = &inner < &outer;
            const bool is_covered = inner.directory == outer.directory
                                        ? is_earlier
                                        : inner.directory.starts_with(outer.directory + "/");
            if (is_covered && inner.resource != outer.resource) {
                into.warning(inner.where,
                             fmt::format("{} of resource {} lies within {} of resource {}, so each "
                                         "start or stop of {} on the same node interrupts {}",
                                         inner.directory, inner.resource, outer.directory,
                                         outer.resource, outer.resource, inner.resource),
                             "use separate directories, or make both devices volumes of one "
                             "resource");
            } else if (is_covered && is_earlier) {
                into.error(inner.where,
                           fmt::format("the later mount of {} covers {}", outer.directory,
                                       inner.directory),
                           fmt::format("mount {} first", outer.directory));
            }
        }
    }
}

} // namespace lockstep::doctor
