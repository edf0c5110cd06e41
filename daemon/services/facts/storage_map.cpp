#include "daemon/services/facts/storage_map.hpp"

#include <fcntl.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <vector>

#include <fmt/format.h>

namespace lockstep::facts {

namespace {

namespace fs = std::filesystem;

constexpr const char* by_resource = "/dev/drbd/by-res"; // it has NAME, or NAME/VOLUME
constexpr int symbolic_links_max = 40;

constexpr auto network_types =
    std::to_array<std::string_view>({"nfs", "nfs4", "cifs", "smb3", "ceph", "lustre", "gfs2",
                                     "ocfs2", "fuse.glusterfs", "fuse.ceph-fuse", "fuse.sshfs"});
constexpr auto memory_types = std::to_array<std::string_view>(
    {"tmpfs",   "ramfs",       "devtmpfs", "devpts",     "hugetlbfs", "mqueue",
     "proc",    "sysfs",       "cgroup",   "cgroup2",    "nfsd",      "rpc_pipefs",
     "debugfs", "tracefs",     "configfs", "securityfs", "selinuxfs", "bpf",
     "fusectl", "binfmt_misc", "autofs",   "nsfs",       "efivarfs",  "pstore"});

// `directory` is that of a block device in sysfs.
dev_t number_in(const fs::path& directory) {
    unsigned high = 0;
    unsigned low = 0;
    char colon = 0;
    std::ifstream(directory / "dev") >> high >> colon >> low;
    return makedev(high, low);
}

} // namespace

std::string final_target(const std::string& path) {
    fs::path found = path;
    for (int count = 0; count < symbolic_links_max; ++count) {
        std::error_code is_no_link;
        const fs::path target = fs::read_symlink(found, is_no_link);
        if (is_no_link) {
            break;
        }
        found = found.parent_path() / target;
    }
    return mounts::real_path(found);
}

result<storage_map> storage_map::read() {
    storage_map made;
    made.proc_.reset(::open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!made.proc_.valid()) {
        return fail_errno(errno, "cannot open /proc");
    }
    auto table = mounts::read_mount_table(made.proc());
    if (!table) {
        return tl::unexpected(table.error());
    }
    made.mounts_ = *std::move(table);
    std::error_code code;
    for (const auto& each : fs::directory_iterator("/dev", code)) {
        if (each.path().filename().string().starts_with("drbd")) {
            made.replicas_.try_emplace(mounts::number_of_device(each.path()));
        }
    }
    std::error_code no_links;
    for (fs::recursive_directory_iterator each(by_resource, no_links), end;
         !no_links && each != end; each.increment(no_links)) {
        made.replicas_[mounts::number_of_device(each->path())].insert(
            *each->path().lexically_relative(by_resource).begin());
    }
    made.replicas_.erase(0);
    return code ? fail_errno(code.value(), "cannot list /dev")
                : result<storage_map>(std::move(made));
}

const mounts::mount_entry* storage_map::mount_on(const std::string& directory) const {
    const std::string real = mounts::real_path(directory);
    const auto found = std::ranges::find(
        mounts_, mounts::mount_at(proc(), AT_FDCWD, real).value_or(0), &mounts::mount_entry::id);
    return found != mounts_.end() && found->target == real ? &*found : nullptr;
}

// A stacked device is replicated only if all devices below it are.
location storage_map::of_devices_below(dev_t block_device) {
    const fs::path directory =
        fmt::format("/sys/dev/block/{}:{}", major(block_device), minor(block_device));
    if (std::string image; std::getline(std::ifstream(directory / "loop/backing_file"), image)) {
        const location found = of_path(image);
        return found.is == storage::replicated ? found : location{};
    }
    std::error_code ignored;
    std::vector<dev_t> below;
    if (fs::exists(directory / "partition", ignored)) {
        below.push_back(number_in(directory / ".."));
    }
    for (const auto& each : fs::directory_iterator(directory / "slaves", ignored)) {
        below.push_back(number_in(each.path()));
    }
    location made{below.empty() ? storage::local : storage::replicated};
    for (const dev_t each : below) {
        location its = of_device(each);
        if (its.is != storage::replicated) {
            return {};
        }
        made.resources.merge(its.resources);
    }
    return made;
}

// The entry exists before the search, because a mount may cover the image of its own loop device.
location storage_map::of_device(dev_t block_device) {
    const auto [known, is_new] = devices_.try_emplace(block_device);
    if (is_new) {
        const auto replica = replicas_.find(block_device);
        known->second = replica != replicas_.end() ? location{storage::replicated, replica->second}
                                                   : of_devices_below(block_device);
    }
    return known->second;
}

location storage_map::of_mount(const mounts::mount_entry& mount) {
    if (std::ranges::count(network_types, mount.type) != 0) {
        return {
            storage::shared, {}, fmt::format("{} {} {}", mount.type, mount.source, mount.target)};
    }
    if (std::ranges::count(memory_types, mount.type) != 0) {
        return {storage::memory};
    }
    if (major(mount.device) != 0) {
        return of_device(mount.device);
    }
    return mount.source.starts_with("/dev/") ? of_device(mounts::number_of_device(mount.source))
                                             : location{};
}

location storage_map::of_open_file(pid_t process, mounts::mount_id mount, dev_t file_system) {
    if (const auto known = known_mounts_.find(mount); known != known_mounts_.end()) {
        return known->second;
    }
    const auto search = [&](const mounts::mount_table& table) -> std::optional<location> {
        auto found = std::ranges::find(table, mount, &mounts::mount_entry::id);
        if (found == table.end()) {
            found = std::ranges::find(table, file_system, &mounts::mount_entry::device);
        }
        return found != table.end() ? std::optional(of_mount(*found)) : std::nullopt;
    };
    auto found = search(mounts_);
    if (!found) {
        const auto table = mounts::read_mount_table(proc(), std::to_string(process));
        if (!table) {
            return {storage::memory}; // the process has ended
        }
        found = search(*table);
    }
    // No table lists the kernel's internal mounts, or one that was unmounted lazily.
    return known_mounts_[mount] = found.value_or(
               major(file_system) != 0 ? of_device(file_system) : location{storage::memory});
}

location storage_map::of_path(const std::string& path) {
    if (const dev_t device = mounts::number_of_device(path); device != 0) {
        return of_device(device);
    }
    for (fs::path each = final_target(path); each.has_relative_path(); each = each.parent_path()) {
        if (const auto mount = mounts::mount_at(proc(), AT_FDCWD, each)) {
            const auto found = std::ranges::find(mounts_, *mount, &mounts::mount_entry::id);
            return found != mounts_.end() ? of_mount(*found) : location{};
        }
    }
    return {};
}

} // namespace lockstep::facts
