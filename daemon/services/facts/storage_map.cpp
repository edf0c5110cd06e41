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
            made.replicas_.insert(mounts::number_of_device(each.path()));
        }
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

bool storage_map::is_stacked_on_replicas(dev_t block_device) {
    const fs::path directory =
        fmt::format("/sys/dev/block/{}:{}", major(block_device), minor(block_device));
    if (std::string image; std::getline(std::ifstream(directory / "loop/backing_file"), image)) {
        return of_path(image) == storage::replicated;
    }
    std::error_code ignored;
    std::vector<dev_t> below;
    if (fs::exists(directory / "partition", ignored)) {
        below.push_back(number_in(directory / ".."));
    }
    for (const auto& each : fs::directory_iterator(directory / "slaves", ignored)) {
        below.push_back(number_in(each.path()));
    }
    return !below.empty() && std::ranges::all_of(below, [this](dev_t each) {
        return of_device(each) == storage::replicated;
    });
}

// The entry exists before the search, because a mount may cover the image of its own loop device.
storage storage_map::of_device(dev_t block_device) {
    const auto [known, is_new] = devices_.try_emplace(block_device, storage::local);
    if (is_new && (replicas_.contains(block_device) || is_stacked_on_replicas(block_device))) {
        known->second = storage::replicated;
    }
    return known->second;
}

storage storage_map::of_mount(const mounts::mount_entry& mount) {
    if (std::ranges::count(network_types, mount.type) != 0) {
        return storage::shared;
    }
    if (std::ranges::count(memory_types, mount.type) != 0) {
        return storage::memory;
    }
    if (major(mount.device) != 0) {
        return of_device(mount.device);
    }
    return mount.source.starts_with("/dev/") ? of_device(mounts::number_of_device(mount.source))
                                             : storage::local;
}

storage storage_map::of_open_file(pid_t process, mounts::mount_id mount, dev_t file_system) {
    if (const auto known = known_mounts_.find(mount); known != known_mounts_.end()) {
        return known->second;
    }
    const auto search = [&](const mounts::mount_table& table) -> std::optional<storage> {
        const auto found = std::ranges::find_if(table, [&](const mounts::mount_entry& each) {
            return each.id == mount || each.device == file_system;
        });
        return found != table.end() ? std::optional(of_mount(*found)) : std::nullopt;
    };
    auto found = search(mounts_);
    if (!found) {
        const auto table = mounts::read_mount_table(proc(), std::to_string(process));
        if (!table) {
            return storage::memory; // the process has ended
        }
        found = search(*table);
    }
    // No table lists the kernel's internal mounts, or one that was unmounted lazily.
    return known_mounts_[mount] =
               found.value_or(major(file_system) != 0 ? of_device(file_system) : storage::memory);
}

storage storage_map::of_path(const std::string& path) {
    if (const dev_t device = mounts::number_of_device(path); device != 0) {
        return of_device(device);
    }
    for (fs::path each = path; each.has_relative_path(); each = each.parent_path()) {
        if (const auto mount = mounts::mount_at(proc(), AT_FDCWD, each)) {
            const auto found = std::ranges::find(mounts_, *mount, &mounts::mount_entry::id);
            return found != mounts_.end() ? of_mount(*found) : storage::local;
        }
    }
    return storage::local;
}

} // namespace lockstep::facts
