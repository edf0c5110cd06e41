#include "agent/drbdlinks/look.hpp"

#include <fcntl.h>
#include <linux/stat.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>
#include <filesystem>
#include <optional>

#include <fmt/format.h>

#include "agent/drbdlinks/selinux_context.hpp"

namespace lockstep::drbdlinks {

namespace {

using file_status = struct ::stat;

bool means_absent(int errno_value) {
    return errno_value == ENOENT || errno_value == ENOTDIR;
}

// Of the path itself, not of what a link leads to; none: there is nothing.
result<std::optional<file_status>> status_of(const std::string& path) {
    file_status status = {};
    if (::lstat(path.c_str(), &status) == 0) {
        return status;
    }
    if (means_absent(errno)) {
        return std::nullopt;
    }
    return fail_errno(errno, fmt::format("can't look at {}", path));
}

// Empty if it is no link.
std::string target_of(const std::string& path) {
    std::array<char, PATH_MAX> text = {};
    const ssize_t length = ::readlink(path.c_str(), text.data(), text.size());
    return {text.data(), length > 0 ? static_cast<std::size_t>(length) : 0};
}

// A mount hides what is at the source. With something kept beside it, it is ours if it shows the
// destination, or if the destination is gone and can't be asked any more.
bool shows_destination(const link& at, const file_status& source) {
    file_status destination = {};
    return ::stat(at.destination.c_str(), &destination) != 0 ||
           (destination.st_dev == source.st_dev && destination.st_ino == source.st_ino);
}

// Nobody else makes an empty file or directory that nobody may use.
bool is_place(const std::string& path, const file_status& status) {
    if ((status.st_mode & 07777) != 0) {
        return false;
    }
    std::error_code failed;
    return S_ISDIR(status.st_mode) ? std::filesystem::is_empty(path, failed)
                                   : S_ISREG(status.st_mode) && status.st_size == 0;
}

result<at_source> look_at_source(const link& at, const file_status& status) {
    if (S_ISLNK(status.st_mode)) {
        return target_of(at.source) == at.destination ? at_source::our_link : at_source::something;
    }
    const auto mounted = is_mounted(at.source);
    if (!mounted) {
        return tl::unexpected(mounted.error());
    }
    if (*mounted) {
        return shows_destination(at, status) ? at_source::our_mount : at_source::something;
    }
    return is_place(at.source, status) ? at_source::our_place : at_source::something;
}

// `sed -i` on the destination of a bind mount leaves the mount with the deleted file.
void look_at_foreign(const link& at, const std::string& kept, const file_status& source,
                     view& seen) {
    file_status destination = {};
    seen.is_mount = !S_ISLNK(source.st_mode) && is_mounted(at.source).value_or(false);
    seen.is_stale_mount = seen.is_mount && ::stat(at.destination.c_str(), &destination) == 0 &&
                          destination.st_dev == source.st_dev;
    seen.free_name = kept + "-replaced";
    for (unsigned number = 2; exists(seen.free_name); ++number) {
        seen.free_name = fmt::format("{}-replaced-{}", kept, number);
    }
}

bool needs_label(const link& at, const std::string& kept, const view& seen) {
    const bool is_up = condition_of(at, seen) == condition::up;
    const auto wanted = selinux_context(seen.kept == with_suffix::nothing ? at.source : kept);
    return wanted && !(is_up && selinux_context(at.source) == wanted);
}

} // namespace

result<view> look(const link& at, const std::string& suffix, bool labels) {
    const std::string kept = at.source + suffix;
    const auto source = status_of(at.source);
    const auto beside = status_of(kept);
    if (!source || !beside) {
        return tl::unexpected(source ? beside.error() : source.error());
    }
    view seen;
    if (*beside) {
        seen.kept = target_of(kept) == absence_mark ? with_suffix::absence : with_suffix::original;
    }
    if (*source) {
        const auto what = look_at_source(at, **source);
        if (!what) {
            return tl::unexpected(what.error());
        }
        seen.source = *what;
        seen.is_directory = S_ISDIR((*source)->st_mode);
        if (seen.source == at_source::something && *beside) {
            look_at_foreign(at, kept, **source, seen);
        }
    }
    seen.needs_label = labels && needs_label(at, kept, seen);
    return seen;
}

result<at_destination> look_at_destination(const link& of) {
    file_status status = {};
    if (::stat(of.destination.c_str(), &status) == 0) {
        return S_ISDIR(status.st_mode) ? at_destination::directory : at_destination::file;
    }
    if (means_absent(errno)) {
        return at_destination::nothing;
    }
    return fail_errno(errno, fmt::format("can't look at {}", of.destination), of.where);
}

result<bool> is_mounted(const std::string& path) {
    struct ::statx status = {};
    if (::statx(AT_FDCWD, path.c_str(), AT_NO_AUTOMOUNT, STATX_TYPE, &status) != 0) {
        if (means_absent(errno)) {
            return false;
        }
        return fail_errno(errno, fmt::format("can't look at {}", path));
    }
    if ((status.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) != 0) {
        return (status.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
    }
    // Before Linux 5.8: a mount of another file system is known by its device.
    const std::string above = S_ISDIR(status.stx_mode)
                                  ? path + "/.."
                                  : std::filesystem::path(path).parent_path().string();
    file_status here = {};
    file_status parent = {};
    return ::stat(path.c_str(), &here) == 0 && ::stat(above.c_str(), &parent) == 0 &&
           here.st_dev != parent.st_dev;
}

bool exists(const std::string& path) {
    file_status status = {};
    return ::lstat(path.c_str(), &status) == 0;
}

bool kernel_has_selinux() {
    return ::access("/sys/fs/selinux/enforce", F_OK) == 0;
}

} // namespace lockstep::drbdlinks
