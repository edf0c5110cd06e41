#include "agent/drbdlinks/carry_out.hpp"

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstdio>

#include <fmt/format.h>

#include "agent/drbdlinks/selinux_context.hpp"

namespace lockstep::drbdlinks {

namespace {

using file_status = struct ::stat;

// These answer with 0 or an errno value.

int errno_of(int returned) {
    return returned == 0 ? 0 : errno;
}

int rename_to_free_name(const std::string& from, const std::string& to) {
    const int failed =
        errno_of(::renameat2(AT_FDCWD, from.c_str(), AT_FDCWD, to.c_str(), RENAME_NOREPLACE));
    if (failed != EINVAL && failed != ENOSYS) {
        return failed;
    }
    // Some file systems, such as NFS, can't promise it.
    file_status status = {};
    if (::lstat(to.c_str(), &status) == 0) {
        return EEXIST;
    }
    return errno_of(::rename(from.c_str(), to.c_str()));
}

int remove_link(const std::string& path, const std::string& target) {
    std::array<char, PATH_MAX> text = {};
    const ssize_t length = ::readlink(path.c_str(), text.data(), text.size());
    if (length < 0) {
        return errno == EINVAL ? EEXIST : errno;
    }
    if (std::string_view(text.data(), static_cast<std::size_t>(length)) != target) {
        return EEXIST;
    }
    return errno_of(::unlink(path.c_str()));
}

int make_file(const std::string& path) {
    const int fd = ::open(path.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0);
    return fd < 0 ? errno : errno_of(::close(fd));
}

int remove_empty_file(const std::string& path) {
    file_status status = {};
    if (::lstat(path.c_str(), &status) != 0) {
        return errno;
    }
    if (!S_ISREG(status.st_mode) || status.st_size != 0) {
        return ENOTEMPTY;
    }
    return errno_of(::unlink(path.c_str()));
}

int call_for(const step& one) {
    switch (one.what) {
    case action::rename:
        return rename_to_free_name(one.path, one.other);
    case action::link:
        return errno_of(::symlink(one.other.c_str(), one.path.c_str()));
    case action::unlink:
        return remove_link(one.path, one.other);
    case action::make_directory:
        return errno_of(::mkdir(one.path.c_str(), 0));
    case action::remove_directory:
        return errno_of(::rmdir(one.path.c_str()));
    case action::make_file:
        return make_file(one.path);
    case action::remove_file:
        return remove_empty_file(one.path);
    case action::bind:
        return errno_of(::mount(one.other.c_str(), one.path.c_str(), nullptr, MS_BIND, nullptr));
    case action::unbind:
        return errno_of(::umount2(one.path.c_str(), UMOUNT_NOFOLLOW));
    case action::label:
        break;
    }
    return EINVAL;
}

std::string remedy_for(const step& one, int failed) {
    if (failed == EBUSY) {
        return fmt::format("The path is in use: fuser -vm {} lists the processes", one.path);
    }
    if (failed == EROFS) {
        return "Its file system is read-only: mount -o remount,rw";
    }
    if (failed == EEXIST || failed == ENOTEMPTY) {
        return "Another program has created that path: inspect it, and call drbdlinks again";
    }
    return {};
}

} // namespace

result<> carry_out(const step& one) {
    if (one.what == action::label) {
        return copy_selinux_context(one.other, one.path);
    }
    if (const int failed = call_for(one); failed != 0) {
        return fail_errno(failed, "can't " + one.text(), {}, remedy_for(one, failed));
    }
    return {};
}

result<> carry_out(const std::vector<step>& all, const witness& before) {
    for (const step& each : all) {
        before(each);
        if (auto done = carry_out(each); !done) {
            return done;
        }
    }
    return {};
}

result<> carry_out_or_undo(const std::vector<step>& all, const witness& before) {
    std::vector<step> way_back;
    auto done = carry_out(all, [&](const step& next) {
        before(next);
        way_back.push_back(next);
    });
    if (done) {
        return done;
    }
    error why = std::move(done.error());
    bool all_undone = true;
    way_back.pop_back(); // the one that failed
    std::reverse(way_back.begin(), way_back.end());
    for (const step& each : way_back) {
        const auto back = undo(each);
        if (!back) {
            continue;
        }
        before(*back);
        const auto undone = carry_out(*back);
        if (!undone && all_undone) {
            why.what += "; and then " + undone.error().what;
            why.remedy = "drbdlinks stop restores the original files";
        }
        all_undone = all_undone && undone;
    }
    return tl::unexpected(std::move(why));
}

} // namespace lockstep::drbdlinks
