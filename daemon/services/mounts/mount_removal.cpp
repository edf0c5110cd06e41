#include "daemon/services/mounts/mount_removal.hpp"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <map>

#include <fmt/format.h>

#include "daemon/services/mounts/processes.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::mounts {

namespace {

struct mount_namespace {
    owned_fd handle;
    std::string description;
};

// A namespace is kept alive by its processes, or by a mount of its file, as snapd makes them.
std::map<ino_t, mount_namespace> other_namespaces(int proc, const mount_table& own) {
    std::map<ino_t, mount_namespace> all;
    struct stat ours {};
    ::fstatat(proc, "self/ns/mnt", &ours, 0);
    const auto add = [&](const std::string& path, const auto& describe) {
        owned_fd handle(::openat(proc, path.c_str(), O_RDONLY | O_CLOEXEC));
        if (struct stat found{}; ::fstat(handle.get(), &found) == 0 &&
                                 found.st_ino != ours.st_ino && !all.contains(found.st_ino)) {
            all[found.st_ino] = {std::move(handle), describe()};
        }
    };
    for (const pid_t pid : all_processes(proc)) {
        add(fmt::format("{}/ns/mnt", pid), [&] { return name_of_process(proc, pid); });
    }
    for (const mount_entry& each : own) {
        if (each.type == "nsfs" && each.root.starts_with("mnt:")) {
            add(each.target, [&] { return each.target; });
        }
    }
    return all;
}

// No path leads to a covered mount. But the kernel detaches a mount whose mount point is deleted
// from another namespace. So this process uncovers the mount point in a private copy of its
// namespace, and replaces the empty directory. Returns 0 or an errno value.
int replace_mount_point(int proc, const mount_entry& covered) {
    if (::unshare(CLONE_NEWNS) != 0 ||
        ::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) {
        return errno;
    }
    const auto is_copy = [&](const mount_entry& each) {
        return each.target == covered.target && each.device == covered.device;
    };
    for (;;) {
        const auto table = read_mount_table(proc);
        if (!table) {
            return ENOMEM;
        }
        const auto copy = std::ranges::find_if(*table, is_copy);
        if (copy == table->end()) {
            break;
        }
        // What covers it is mounted on one of the directories on the way to it.
        const auto cover = std::ranges::find_if(*table, [&](const mount_entry& each) {
            return each.parent == copy->parent && covered.target.starts_with(each.target + "/");
        });
        if (::umount2((cover != table->end() ? cover : copy)->target.c_str(),
                      MNT_DETACH | UMOUNT_NOFOLLOW) != 0) {
            return errno;
        }
    }
    const char* const path = covered.target.c_str();
    struct stat before {};
    const bool is_replaced = ::lstat(path, &before) == 0 && ::rmdir(path) == 0 &&
                             ::mkdir(path, 0) == 0 &&
                             ::chown(path, before.st_uid, before.st_gid) == 0 &&
                             ::chmod(path, before.st_mode & ALLPERMS) == 0;
    return is_replaced ? 0 : errno;
}

} // namespace

removal_report mount_removal::remove_devices(const std::vector<std::string>& devices) {
    const auto own = read_mount_table(proc_);
    if (!own) {
        return {{}, {own.error().text()}, true, {}};
    }
    std::set<std::string> names;
    for (const std::string& each : devices) {
        names.insert({each, real_path(each)});
        file_systems_.insert(number_of_device(each));
    }
    for (const mount_entry& each : *own) {
        if (names.contains(each.source)) {
            file_systems_.insert(each.device);
        }
    }
    // In another namespace the name may be another device's, so it counts only without a number.
    const selection is_selected = [&](const mount_entry& each) {
        return file_systems_.contains(each.device) ||
               (major(each.device) == 0 && names.contains(each.source));
    };
    if (std::ranges::any_of(*own, [&](const mount_entry& each) {
            return each.target == "/" && is_selected(each);
        })) {
        return {{}, {"the root file system cannot be unmounted"}, false, {}};
    }
    if (!thaw(*own, is_selected)) {
        return report_;
    }
    sync(*own, is_selected);
    if (is_used_with_other_mounts(*own, is_selected)) {
        return report_;
    }
    remove_selected(*own, is_selected);
    if (report_.refusals.empty()) {
        remove_in_other_namespaces(*own, is_selected);
    }
    return report_;
}

// The writers of a frozen file system cannot be killed. After an unmount it would stay frozen, and
// keep its device open. The holder of a running freeze is one of the users that the caller ends.
bool mount_removal::thaw(const mount_table& table, const selection& is_selected) {
    for (const mount_entry& each : table) {
        if (!is_selected(each) || thawed_.contains(each.device) || !is_visible(each)) {
            continue;
        }
        auto record = freeze::freeze_record::lock(each.device, std::chrono::milliseconds(100));
        if (!record) {
            note_users(each);
            report_.is_busy = true;
            return refuse(each, "it is frozen for a snapshot");
        }
        if (const owned_fd top(::open(each.target.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
            top.valid()) {
            record->thaw(top.get());
            thawed_.emplace(each.device, *std::move(record));
        }
    }
    return true;
}

// A file system that must stay because it is in use keeps its other mounts, and those below it. The
// search for users takes time, so it is left out where there is only one mount.
bool mount_removal::is_used_with_other_mounts(const mount_table& own,
                                              const selection& is_selected) {
    for (const mount_entry& each : own) {
        const auto is_related = [&](const mount_entry& other) {
            return other.parent == each.id || (other.device == each.device && other.id != each.id);
        };
        if (is_selected(each) && std::ranges::any_of(own, is_related)) {
            report_.is_busy = note_users(each);
            if (report_.is_busy) {
                refuse(each, "it is busy");
            }
            return report_.is_busy;
        }
    }
    return false;
}

removal_report mount_removal::remove_mount(mount_id id) {
    const auto own = read_mount_table(proc_);
    if (!own) {
        return {{}, {own.error().text()}, true, {}};
    }
    const auto is_last_mount = [&](const mount_entry& each) {
        return each.id == id && major(each.device) != 0 &&
               std::ranges::count(*own, each.device, &mount_entry::device) == 1;
    };
    if (thaw(*own, is_last_mount)) {
        remove_selected(*own, [id](const mount_entry& each) { return each.id == id; });
    }
    return report_;
}

void mount_removal::remove_in_other_namespaces(const mount_table& own,
                                               const selection& is_selected) {
    for (const auto& [inode, each] : other_namespaces(proc_, own)) {
        // If a namespace that cannot be entered has a mount, the demotion will name it.
        if (::setns(each.handle.get(), CLONE_NEWNS) != 0) {
            continue;
        }
        place_ = " in the mount namespace of " + each.description;
        if (const auto table = read_mount_table(proc_)) {
            if (thaw(*table, is_selected)) {
                sync(*table, is_selected);
                remove_selected(*table, is_selected);
            }
        } else {
            report_.refusals.push_back(table.error().text() + place_);
            report_.is_busy = true;
        }
    }
}

// An unmount writes nothing back unless it removes the last mount.
void mount_removal::sync(const mount_table& table, const selection& is_selected) const {
    std::set<dev_t> synced;
    for (const mount_entry& each : table) {
        if (is_selected(each) && !synced.contains(each.device) && is_visible(each)) {
            const owned_fd top(::open(each.target.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
            if (::syncfs(top.get()) == 0) {
                synced.insert(each.device);
            }
        }
    }
}

// The newest mount goes first, and a refusal ends the attempt. So the original mount of a file
// system stays for as long as a later one is in use.
void mount_removal::remove_selected(const mount_table& table, const selection& is_selected) {
    for (auto each = table.rbegin(); each != table.rend(); ++each) {
        if (is_selected(*each) && !remove_tree(table, *each)) {
            return;
        }
    }
}

bool mount_removal::remove_tree(const mount_table& table, const mount_entry& top) {
    if (top.target == "/") {
        // Here umount would make the file system read-only. The namespace ends with its processes.
        note_users(top);
        report_.is_busy = true;
        return refuse(top, "it is the root directory");
    }
    for (auto each = table.rbegin(); each != table.rend(); ++each) {
        if (each->parent != top.id) {
            continue;
        }
        // Unmounts propagate: below a recursive bind mount of /dev they would remove /dev/pts.
        if (!file_systems_.contains(top.device) && is_visible(top)) {
            ::mount(nullptr, top.target.c_str(), nullptr, MS_SLAVE, nullptr);
        }
        if (!remove_tree(table, *each)) {
            return false;
        }
    }
    return unmount(top);
}

bool mount_removal::unmount(const mount_entry& mount) {
    if (!is_visible(mount)) {
        const auto now = read_mount_table(proc_);
        const bool is_gone = now && std::ranges::count(*now, mount.id, &mount_entry::id) == 0;
        return is_gone || unmount_covered(mount);
    }
    if (::umount2(mount.target.c_str(), UMOUNT_NOFOLLOW) == 0) {
        report_.removed.push_back(mount.target + place_);
        return true;
    }
    const int code = errno;
    if (code == EBUSY) {
        note_users(mount);
        report_.is_busy = true;
        return refuse(mount, "it is busy");
    }
    return refuse(mount, code == EINVAL && !place_.empty()
                             ? "a user namespace has locked it; end that process"
                             : std::strerror(code));
}

bool mount_removal::unmount_covered(const mount_entry& mount) {
    if (!place_.empty()) {
        return refuse(mount, "another mount covers it; end that process");
    }
    if (note_users(mount)) {
        report_.is_busy = true;
        return refuse(mount, "it is busy");
    }
    const pid_t child = ::fork();
    if (child == 0) {
        ::_exit(replace_mount_point(proc_, mount));
    }
    int status = 0;
    const int code = child < 0 || ::waitpid(child, &status, 0) < 0 ? errno
                     : WIFEXITED(status)                           ? WEXITSTATUS(status)
                                                                   : EINTR;
    if (code != 0) {
        return refuse(mount, fmt::format("another mount covers it, and its mount point cannot be "
                                         "replaced ({}); remove the other mount",
                                         std::strerror(code)));
    }
    report_.removed.push_back(mount.target);
    return true;
}

bool mount_removal::is_visible(const mount_entry& mount) const {
    return mount_at(proc_, AT_FDCWD, mount.target) == mount.id;
}

// An unmount also fails if a copy to which it would propagate is busy. If the whole file system is
// to be removed, the users of all its mounts therefore count.
bool mount_removal::note_users(const mount_entry& mount) {
    std::set<mount_id> mounts = {mount.id};
    if (file_systems_.contains(mount.device)) {
        mounts.merge(mounts_of_processes(proc_, mount.device));
    }
    const std::set<pid_t> users = users_of(proc_, mounts);
    report_.users.insert(users.begin(), users.end());
    return !users.empty();
}

bool mount_removal::refuse(const mount_entry& mount, const std::string& reason) {
    report_.refusals.push_back(
        fmt::format("cannot unmount {}{}: {}", mount.target, place_, reason));
    return false;
}

} // namespace lockstep::mounts
