#include "daemon/cli/lockstep_setup/disk_trial.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>

#include <fmt/format.h>

#include "agent/drbdmeta/device_user.hpp"
#include "agent/drbdmeta/version_probe.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/options/table.hpp"

namespace lockstep::daemon {

format::placement placement_of(const config::volume& volume) {
    format::placement made;
    if (!volume.internal_metadata()) {
        const std::string index = volume.meta_index.value_or("");
        const auto read = std::from_chars(index.data(), index.data() + index.size(), made.index);
        made.kind = read.ec == std::errc() ? format::placement_kind::indexed
                                           : format::placement_kind::flex_external;
    }
    return made;
}

namespace {

bool names_disk(const config::volume* volume) {
    return volume != nullptr && volume->disk && volume->meta_disk && !volume->diskless();
}

std::optional<drbdmeta::metadata_summary> metadata_of(const config::volume& volume) {
    return drbdmeta::summary_of(*volume.disk, volume.metadata_device(), placement_of(volume));
}

bool is_same_device(const std::string& one, const std::string& other) {
    struct stat first = {};
    struct stat second = {};
    return ::stat(one.c_str(), &first) == 0 && ::stat(other.c_str(), &second) == 0 &&
           (S_ISBLK(first.st_mode)
                ? first.st_rdev == second.st_rdev
                : first.st_dev == second.st_dev && first.st_ino == second.st_ino);
}

result<> try_open(const std::string& path, bool is_exclusive) {
    const owned_fd device(
        ::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC | (is_exclusive ? O_EXCL : 0)));
    if (device.valid()) {
        return {};
    }
    const int problem = errno;
    const std::string user = problem == EBUSY ? drbdmeta::user_of(path) : "";
    return user.empty() ? fail_errno(problem, "cannot open " + path, {}, "correct the path")
                        : fail(fmt::format("{} is {}", path, user), {}, "correct the path");
}

// 0: no limit.
std::uint64_t sectors_in(const config::option* size) {
    return size == nullptr || !size->value
               ? 0
               : static_cast<std::uint64_t>(options::number_of(
                     *options::find(options::section::disk, "size"), *size->value));
}

// drbdadm on another node needs the new files for create-md, and drbdmeta does not.
std::string creation_command(const config::volume& volume) {
    const format::placement where = placement_of(volume);
    return fmt::format("drbdmeta - {} {} {} create-md{}", volume.is_in_mesh ? "v09" : "v08",
                       volume.metadata_device(),
                       where.kind == format::placement_kind::internal  ? "internal"
                       : where.kind == format::placement_kind::indexed ? std::to_string(where.index)
                                                                       : "flex-external",
                       volume.is_in_mesh ? " MAX-PEERS" : "");
}

result<> try_metadata(const config::volume& wanted, std::uint64_t device_sectors) {
    const auto found = metadata_of(wanted);
    if (!found) {
        return fail(fmt::format("{} has no metadata", wanted.metadata_device()), {},
                    "correct the path; if the disk is new, run there: " + creation_command(wanted));
    }
    if (wanted.is_in_mesh && !found->is_v09) {
        return fail(fmt::format("{} has the metadata of a pair (v08)", wanted.metadata_device()),
                    {}, "convert them first: see From a pair to a mesh, in replicas.md");
    }
    const std::uint64_t needed =
        std::max(device_sectors, sectors_in(config::find_last_option(wanted.disk_options, "size")));
    return found->usable_sectors.and_then([&](std::uint64_t usable) -> result<> {
        if (usable < needed) {
            return fail(fmt::format("{} has room for {} KiB, but the device needs {} KiB",
                                    *wanted.disk, usable / 2, needed / 2),
                        {}, "use a larger disk, or correct the option size");
        }
        return {};
    });
}

} // namespace

std::uint64_t agreed_sectors(const config::volume& volume) {
    const auto found = names_disk(&volume) ? metadata_of(volume) : std::nullopt;
    return found ? found->agreed_sectors : 0;
}

result<> try_disk(const config::volume& wanted, const config::volume* running,
                  std::uint64_t device_sectors) {
    if (!names_disk(&wanted)) {
        return {};
    }
    const auto is_attached = [running](const std::string& path) {
        return names_disk(running) && (is_same_device(path, *running->disk) ||
                                       is_same_device(path, running->metadata_device()));
    };
    // The metadata of a disk that has grown are not at its end until the next resize.
    if (names_disk(running) && running->internal_metadata() && wanted.internal_metadata() &&
        is_attached(*wanted.disk) && !metadata_of(wanted)) {
        return {};
    }
    const std::string& meta = wanted.metadata_device();
    const bool is_shared = placement_of(wanted).kind == format::placement_kind::indexed;
    return try_open(*wanted.disk, !is_attached(*wanted.disk))
        .and_then([&] { return try_open(meta, !is_shared && !is_attached(meta)); })
        .and_then([&] { return try_metadata(wanted, device_sectors); });
}

result<> check_no_shrink(const config::document& all, const config::resource& resource,
                         unsigned volume, std::uint64_t device_sectors) {
    for (const auto& host : resource.hosts) {
        const config::volume* const its = host->find_volume(volume);
        if (its == nullptr || its->diskless()) {
            continue;
        }
        const config::option* size = config::find_last_option(its->disk_options, "size");
        for (const config::resource* const outer :
             {&resource, static_cast<const config::resource*>(all.common.get())}) {
            if (size == nullptr && outer != nullptr) {
                size = config::find_last_option(outer->disk_options, "size");
            }
        }
        if (const std::uint64_t limit = sectors_in(size); limit != 0 && limit < device_sectors) {
            return fail(fmt::format("size {} would shrink volume {} of resource {} from {} KiB to "
                                    "{} KiB, which destroys the data beyond that",
                                    *size->value, volume, resource.name, device_sectors / 2,
                                    limit / 2),
                        size->at.text(),
                        "correct it; or shrink the file system first, and add --allow-shrink");
        }
    }
    return {};
}

} // namespace lockstep::daemon
