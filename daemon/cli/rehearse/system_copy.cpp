#include "daemon/cli/rehearse/system_copy.hpp"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <map>

#include <fmt/format.h>

#include "daemon/base/process/child_process.hpp"
#include "daemon/services/facts/storage_map.hpp"
#include "daemon/services/mounts/mount_table.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::rehearsal {

namespace {

namespace fs = std::filesystem;

// The cluster, and whatever would wait for a network or work by the clock.
constexpr std::array masked_units = {"corosync.service",
                                     "corosync-qdevice.service",
                                     "drbd.service",
                                     "lockstepd.service",
                                     "lockstep-leave.service",
                                     "pacemaker.service",
                                     "sbd.service",
                                     "timers.target",
                                     "networking.service",
                                     "NetworkManager.service",
                                     "NetworkManager-wait-online.service",
                                     "systemd-networkd.service",
                                     "systemd-networkd-wait-online.service",
                                     "ifupdown-wait-online.service",
                                     "systemd-timesyncd.service",
                                     "systemd-time-wait-sync.service",
                                     "chrony-wait.service",
                                     "cloud-init.service",
                                     "cloud-init-local.service"};

bool is_below(const std::string& path, const std::string& directory) {
    return path == directory || path.starts_with(directory + "/");
}

// An overlay would keep a replicated file system busy, and a network file system sends packets.
bool is_part_of_system(const mounts::mount_entry& each, facts::storage_map& storages) {
    constexpr std::array local_types = {"ext2", "ext3", "ext4",  "xfs",     "btrfs",
                                        "zfs",  "f2fs", "erofs", "squashfs"};
    constexpr std::array left_out = {"/boot", "/dev", "/proc", "/run", "/sys", "/tmp", "/var/log"};
    std::error_code ignored;
    return each.target == "/" ||
           (std::ranges::count(local_types, each.type) != 0 &&
            storages.of_mount(each).is != facts::storage::replicated &&
            std::ranges::none_of(left_out,
                                 [&](const char* it) { return is_below(each.target, it); }) &&
            fs::is_directory(each.target, ignored));
}

// Each comes before those that are mounted within it.
result<std::vector<std::string>> directories_of_system() {
    return facts::storage_map::read().map([](facts::storage_map storages) {
        std::map<std::string, bool> topmost;
        for (const mounts::mount_entry& each : storages.mounts()) {
            topmost[each.target] = is_part_of_system(each, storages);
        }
        std::vector<std::string> all;
        std::vector<std::string> others;
        for (const auto& [target, is_part] : topmost) {
            const bool is_within_other = std::ranges::any_of(
                others, [&path = target](const std::string& each) { return is_below(path, each); });
            (is_part && !is_within_other ? all : others).push_back(target);
        }
        return all;
    });
}

// The name and the owner of a file or directory, without its content.
void copy_empty(const fs::path& from, const fs::path& to) {
    struct stat status = {};
    if (::stat(from.c_str(), &status) == 0) {
        S_ISDIR(status.st_mode) ? ::mkdir(to.c_str(), 0700)
                                : ::mknod(to.c_str(), S_IFREG | 0600, 0);
        [[maybe_unused]] const int ignored = ::chown(to.c_str(), status.st_uid, status.st_gid);
        ::chmod(to.c_str(), status.st_mode & ALLPERMS);
    }
}

// The lower directory is named by a descriptor, because its path may have a comma or a colon.
result<> overlay(const std::string& lower, const std::string& layer, const std::string& target) {
    const owned_fd directory(::open(lower.c_str(), O_PATH | O_CLOEXEC));
    std::error_code ignored; // the mount then fails
    fs::create_directories(layer + "/work", ignored);
    fs::create_directories(target, ignored);
    copy_empty(lower, layer + "/upper");
    const std::string options = fmt::format(
        "lowerdir=/proc/self/fd/{0},upperdir={1}/upper,workdir={1}/work,redirect_dir=on,index=off",
        directory.get(), layer);
    return ::mount("overlay", target.c_str(), "overlay", MS_NODEV, options.c_str()) == 0
               ? result<>{}
               : fail_errno(errno, "no overlay of " + lower + " can be mounted");
}

// An overlay would copy a whole log into memory for one more line.
result<> empty_logs(const std::string& root) {
    const std::string logs = root + "/var/log";
    if (::mount("tmpfs", logs.c_str(), "tmpfs", MS_NODEV, "mode=0755") != 0) {
        return fail_errno(errno, "cannot mount a tmpfs", logs);
    }
    copy_empty("/var/log", logs);
    std::error_code code;
    for (fs::recursive_directory_iterator each("/var/log", code), end; each != end;
         each.increment(code)) {
        if (each->path() == "/var/log/journal") {
            each.disable_recursion_pending();
        } else if (each->is_directory(code) || each->is_regular_file(code)) {
            copy_empty(each->path(), root + each->path().string());
        }
    }
    return {};
}

// Each file is replaced by a rename, so no link leads a write out of the copy.
result<> configure_boot(const std::string& root) {
    const std::string units = root + "/etc/systemd/system";
    if (!is_below(mounts::real_path(units), root)) {
        return fail(
            "/etc/systemd/system lies behind an absolute link, which would lead out of the copy");
    }
    std::error_code ignored;
    for (const char* const each : masked_units) {
        fs::remove(units + "/" + each, ignored);
        fs::create_symlink("/dev/null", units + "/" + each, ignored);
    }
    constexpr replacement in_memory{.mode = 0644, .is_durable = false};
    return replace_file(root + "/etc/fstab", {}, in_memory)
        .and_then([&] { return replace_file(root + "/etc/crypttab", {}, in_memory); })
        .and_then([&] {
            return replace_file(units + "/" + inside_unit,
                                fmt::format("[Unit]\nWants=basic.target\nFailureAction=exit-force\n"
                                            "[Service]\nExecStart={} inside\nRemainAfterExit=yes\n",
                                            daemon::helper_program("lockstep-rehearse")),
                                in_memory);
        });
}

} // namespace

result<std::string> copy_system(const std::string& directory) {
    std::string root = directory + "/root";
    return directories_of_system().and_then([&](const std::vector<std::string>& all) {
        result<> done = ::mount("tmpfs", directory.c_str(), "tmpfs", 0, "mode=0700") == 0
                            ? result<>{}
                            : fail_errno(errno, "cannot mount a tmpfs", directory);
        for (std::size_t at = 0; done && at < all.size(); ++at) {
            done = overlay(all[at], fmt::format("{}/layer-{}", directory, at), root + all[at]);
        }
        return done.and_then([&] { return empty_logs(root); })
            .and_then([&] { return configure_boot(root); })
            .map([&] { return root; });
    });
}

} // namespace lockstep::rehearsal
