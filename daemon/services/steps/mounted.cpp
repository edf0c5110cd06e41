#include "daemon/services/steps/mounted.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>

#include <fmt/format.h>

#include "daemon/base/process/child_process.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::services {

namespace {

using kind = step_end::kind;
using mounts::mount_entry;

bool is_bind(const mount_step& mount) {
    return has_option(mount, "bind") || has_option(mount, "rbind");
}

// 0 or an errno value.
int read_cached_status(const std::string& path, struct statx& status) {
    return ::statx(AT_FDCWD, path.c_str(), AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_INO,
                   &status) == 0
               ? 0
               : errno;
}

bool is_same_file(const std::string& one, const std::string& other) {
    struct statx first {};
    struct statx second {};
    return read_cached_status(one, first) == 0 && read_cached_status(other, second) == 0 &&
           first.stx_ino == second.stx_ino && first.stx_dev_major == second.stx_dev_major &&
           first.stx_dev_minor == second.stx_dev_minor;
}

bool is_loop_of(const mount_entry& entry, const std::string& image) {
    std::string backing_file;
    std::getline(std::ifstream(fmt::format("/sys/dev/block/{}:{}/loop/backing_file",
                                           major(entry.device), minor(entry.device))),
                 backing_file);
    return backing_file == image;
}

// For a bind mount the table names the device, and the path within its file system.
bool is_bound_from(const mount_entry& entry, const std::string& source,
                   const mounts::mount_table& table) {
    constexpr std::string_view deleted = "//deleted";
    const std::string root = entry.root.substr(0, entry.root.rfind(deleted));
    return (root != "/" && source.ends_with(root)) ||
           std::ranges::any_of(table, [&](const mount_entry& other) {
               return other.device == entry.device && other.id != entry.id &&
                      root.starts_with(other.root) &&
                      std::filesystem::path(other.target + "/" + root.substr(other.root.size()) +
                                            "/")
                              .lexically_normal() == std::filesystem::path(source + "/");
           });
}

bool belongs_to(const mount_step& mount, const mount_entry& entry,
                const mounts::mount_table& table) {
    const std::string source = mounts::real_path(mount.device);
    if (is_bind(mount)) {
        return is_bound_from(entry, source, table);
    }
    return entry.source == mount.device || entry.source == source ||
           entry.device == mounts::number_of_device(source) || is_loop_of(entry, source);
}

step_end judge(const mount_step& mount, const mount_entry& entry, int proc) {
    const auto visible = mounts::mount_at(proc, AT_FDCWD, entry.target);
    struct statx status {};
    const int code = visible ? read_cached_status(entry.target, status) : visible.error().code;
    if (daemon::is_shortage(code)) {
        return {kind::not_attempted, std::strerror(code)};
    }
    if (visible ? *visible != entry.id : code == ENOENT || code == ENOTDIR) {
        return {kind::failed, "another mount covers it"};
    }
    if (code != 0) {
        return {kind::failed, fmt::format("it cannot be accessed: {}", std::strerror(code))};
    }
    if (is_bind(mount) && !is_same_file(mount.device, entry.target)) {
        return {kind::failed, fmt::format("{} was replaced after it was bound", mount.device)};
    }
    // Some file systems have numbers of their own, which say nothing of the device.
    if (!is_bind(mount) && major(entry.device) != 0 &&
        entry.device != mounts::number_of_device(mount.device) &&
        !is_loop_of(entry, mounts::real_path(mount.device))) {
        return {kind::failed, fmt::format("it is mounted from a {} that is gone", mount.device)};
    }
    if (entry.is_read_only && !has_option(mount, "ro")) {
        return {kind::failed, "it is read-only: the kernel's log says which error made it so"};
    }
    return {kind::done, {}};
}

} // namespace

bool has_option(const mount_step& mount, std::string_view option) {
    return fmt::format(",{},", mount.options).find(fmt::format(",{},", option)) !=
           std::string::npos;
}

mount_finding look_at_mount(const mount_step& mount) {
    const owned_fd proc(::open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    const auto table = proc.valid() ? mounts::read_mount_table(proc.get())
                                    : fail_errno(errno, "cannot read the mount table");
    if (!table) {
        return {{kind::not_attempted, table.error().text()}};
    }
    const std::string directory = mounts::real_path(mount.directory);
    const auto visible = mounts::mount_at(proc.get(), AT_FDCWD, directory);
    const mount_entry* own = nullptr;
    const mount_entry* foreign = nullptr;
    for (const mount_entry& each : *table) {
        if (each.target != directory) {
            continue;
        }
        if (!belongs_to(mount, each, *table)) {
            foreign = visible == each.id ? &each : foreign;
        } else if (own == nullptr || visible == each.id) {
            own = &each;
        }
    }
    if (own != nullptr) {
        return {judge(mount, *own, proc.get()), own->id,
                std::ranges::any_of(*table, [&](const mount_entry& each) {
                    return each.target == "/" && each.device == own->device;
                })};
    }
    if (foreign != nullptr) {
        return {{kind::impossible, fmt::format("{} is mounted there", foreign->source)}};
    }
    return {{kind::not_running, "it is not mounted"}};
}

bool releases_device(const service_step& step, std::span<const service_step> chain) {
    const auto* const mount = std::get_if<mount_step>(&step.what);
    if (mount == nullptr || is_bind(*mount) || !mount->device.starts_with("/dev/") ||
        has_option(*mount, "loop")) {
        return false;
    }
    const auto first = std::ranges::find_if(chain, [&](const service_step& each) {
        const auto* const other = std::get_if<mount_step>(&each.what);
        return other != nullptr &&
               mounts::real_path(other->device) == mounts::real_path(mount->device);
    });
    return first->name == step.name;
}

} // namespace lockstep::services
