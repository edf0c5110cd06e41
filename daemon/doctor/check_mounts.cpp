#include <algorithm>

#include <fmt/format.h>

#include "daemon/doctor/checks.hpp"

namespace lockstep::doctor {

static void check_device(const setup& all, const service_mount& mount, findings& into) {
    constexpr std::string_view prefix = "/dev/drbd";
    const auto resource = std::ranges::find(all.drbd.resources, mount.resource,
                                            [](const auto& each) { return each->name; });
    if (!mount.device.starts_with(prefix) || resource == all.drbd.resources.end() ||
        mount.device.find_first_not_of("0123456789", prefix.size()) != std::string::npos ||
        (*resource)->me == nullptr) {
        return;
    }
    if (std::ranges::none_of((*resource)->me->volumes, [&](const config::volume& each) {
            return each.minor && mount.device == fmt::format("{}{}", prefix, *each.minor);
        })) {
        into.error(mount.where,
                   fmt::format("resource {} mounts {}, which is none of its devices",
                               mount.resource, mount.device),
                   fmt::format("name a device that drbdadm sh-dev {} prints", mount.resource));
    }
}

void check_mounts(const setup& all, findings& into) {
    for (const service_mount& inner : all.mounts) {
        check_device(all, inner, into);
        for (const service_mount& outer : all.mounts) {
            const bool is_earlier = &inner < &outer;
            const bool is_covered = inner.directory == outer.directory
                                        ? is_earlier
                                        : inner.directory.starts_with(outer.directory + "/");
            if (inner.follows.contains(outer.resource) && inner.directory != outer.directory) {
                continue;
            }
            if (is_covered && inner.resource != outer.resource) {
                into.warning(
                    inner.where,
                    fmt::format("{} of resource {} lies within {} of resource {}, so each "
                                "start or stop of {} on the same node interrupts {}",
                                inner.directory, inner.resource, outer.directory, outer.resource,
                                outer.resource, inner.resource),
                    fmt::format(
                        "use separate directories, or write into the section of {}: with {};",
                        inner.resource, outer.resource));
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
