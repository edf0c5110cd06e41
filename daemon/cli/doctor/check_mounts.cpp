#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "daemon/cli/doctor/checks.hpp"

namespace lockstep::doctor {

static void check_device(const setup& all, const service_mount& mount, findings& into) {
    constexpr std::string_view prefix = "/dev/drbd";
    const auto resource = std::ranges::find(all.drbd.resources, mount.resource,
                                            [](const auto& each) { return each->name; });
    if (!mount.backing_of.empty()) {
        into.error(mount.where,
                   fmt::format("{} is a backing disk of resource {}, and cannot be mounted",
                               mount.device, mount.backing_of),
                   fmt::format("name a device that drbdadm sh-dev {} prints", mount.resource));
    }
    if (resource == all.drbd.resources.end() || (*resource)->me == nullptr) {
        return;
    }
    constexpr std::string_view by_name = "/dev/drbd/by-res/";
    constexpr std::string_view by_disk = "/dev/drbd/by-disk/";
    const std::string& device = mount.device;
    const bool is_replicated =
        device.starts_with(by_name) || device.starts_with(by_disk) ||
        (device.starts_with(prefix) &&
         device.find_first_not_of("0123456789", prefix.size()) == std::string::npos);
    if (is_replicated &&
        std::ranges::none_of((*resource)->me->volumes, [&](const config::volume& each) {
            return (each.minor && device == fmt::format("{}{}", prefix, *each.minor)) ||
                   device == fmt::format("{}{}", by_name, mount.resource) ||
                   device == fmt::format("{}{}/{}", by_name, mount.resource, each.number) ||
                   (each.disk && device.starts_with(by_disk) &&
                    each.disk->ends_with(device.substr(by_disk.size() - 1)));
        })) {
        into.error(mount.where,
                   fmt::format("resource {} mounts {}, which is none of its devices",
                               mount.resource, mount.device),
                   fmt::format("name a device that drbdadm sh-dev {} prints", mount.resource));
    }
}

static void check_directory(const service_mount& mount, findings& into) {
    // A mount on one of these, or above it, hides what the node or the cluster needs to run.
    constexpr std::array needed{"/bin",
                                "/boot",
                                "/dev",
                                "/etc/corosync",
                                "/etc/drbd.d",
                                "/etc/systemd",
                                "/lib",
                                "/lib64",
                                "/proc",
                                "/run/lockstep",
                                "/sbin",
                                "/sys",
                                "/tmp",
                                "/usr/bin",
                                "/usr/lib/lockstep",
                                "/usr/lib64",
                                "/usr/sbin",
                                "/usr/share",
                                "/var/lib/corosync",
                                "/var/lib/drbd",
                                "/var/lib/lockstepd",
                                "/var/lib/pacemaker"};
    const std::string above = mount.directory + (mount.directory.ends_with('/') ? "" : "/");
    if (std::ranges::any_of(needed, [&above](const std::string& each) {
            return (each + "/").starts_with(above);
        })) {
        into.error(
            mount.where,
            fmt::format("a mount on {} would hide files that the node needs", mount.directory),
            fmt::format("use a directory of the service, such as /srv/{}", mount.resource));
    }
}

void check_mounts(const setup& all, findings& into) {
    for (const service_mount& inner : all.mounts) {
        check_device(all, inner, into);
        check_directory(inner, into);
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
