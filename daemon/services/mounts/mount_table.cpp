#include "daemon/services/mounts/mount_table.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <memory>

#include <fmt/format.h>
#include <libmount.h>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::mounts {

namespace {

std::string text_or_empty(const char* text) {
    return text != nullptr ? text : "";
}

mount_entry entry_of(libmnt_fs* from) {
    const auto is_read_only = [](const char* options) {
        return options != nullptr && ::mnt_match_options(options, "ro") == 1;
    };
    return {static_cast<mount_id>(::mnt_fs_get_id(from)),
            static_cast<mount_id>(::mnt_fs_get_parent_id(from)),
            ::mnt_fs_get_devno(from),
            text_or_empty(::mnt_fs_get_source(from)),
            text_or_empty(::mnt_fs_get_root(from)),
            text_or_empty(::mnt_fs_get_target(from)),
            text_or_empty(::mnt_fs_get_fstype(from)),
            is_read_only(::mnt_fs_get_vfs_options(from)) ||
                is_read_only(::mnt_fs_get_fs_options(from))};
}

tl::unexpected<error> unreachable(int code, const std::string& path) {
    auto failure = fail_errno(code, "cannot access " + path);
    failure.value().code = code;
    return failure;
}

// statx fails on a file system that has shut down, but O_PATH does not ask the file system.
result<mount_id> mount_of_dead_path(int proc, int directory, const std::string& path) {
    const owned_fd file(::openat(directory, path.c_str(), O_PATH | O_CLOEXEC));
    if (!file.valid()) {
        return unreachable(errno, path);
    }
    const owned_fd info(
        ::openat(proc, fmt::format("self/fdinfo/{}", file.get()).c_str(), O_RDONLY | O_CLOEXEC));
    std::array<char, 256> text{};
    if (!info.valid() || ::read(info.get(), text.data(), text.size() - 1) < 0) {
        return unreachable(errno, path);
    }
    constexpr std::string_view label = "mnt_id:";
    const std::size_t at = std::string_view(text.data()).find(label);
    if (at == std::string_view::npos) {
        return unreachable(ENOSYS, path);
    }
    return std::strtoull(text.data() + at + label.size(), nullptr, 10);
}

} // namespace

result<mount_table> read_mount_table(int proc, const std::string& process) {
    constexpr const char* what = "cannot read the mount table";
    owned_fd descriptor(::openat(proc, (process + "/mountinfo").c_str(), O_RDONLY | O_CLOEXEC));
    const auto close = [](FILE* opened) { std::fclose(opened); };
    const std::unique_ptr<FILE, decltype(close)> file(
        descriptor.valid() ? ::fdopen(descriptor.get(), "r") : nullptr, close);
    if (file == nullptr) {
        return fail_errno(errno, what);
    }
    descriptor.release();
    const std::unique_ptr<libmnt_table, void (*)(libmnt_table*)> table(::mnt_new_table(),
                                                                       ::mnt_unref_table);
    const std::unique_ptr<libmnt_iter, void (*)(libmnt_iter*)> position(
        ::mnt_new_iter(MNT_ITER_FORWARD), ::mnt_free_iter);
    if (table == nullptr || position == nullptr) {
        return fail_errno(ENOMEM, what);
    }
    if (::mnt_table_parse_stream(table.get(), file.get(), "mountinfo") != 0 ||
        std::ferror(file.get()) != 0) {
        return fail(what);
    }
    mount_table all;
    for (libmnt_fs* each = nullptr; ::mnt_table_next_fs(table.get(), position.get(), &each) == 0;) {
        all.push_back(entry_of(each));
    }
    return all;
}

result<mount_id> mount_at(int proc, int directory, const std::string& path) {
    struct statx found {};
    if (::statx(directory, path.c_str(), AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_MNT_ID,
                &found) == 0 &&
        (found.stx_mask & STATX_MNT_ID) != 0) {
        return found.stx_mnt_id;
    }
    return mount_of_dead_path(proc, directory, path);
}

std::string real_path(const std::string& path) {
    std::error_code code;
    const auto real = std::filesystem::canonical(path, code);
    if (!code) {
        return real.string();
    }
    // The path itself may be a dead mount, and links may still lead to its parent.
    const std::filesystem::path given(path);
    const auto parent = std::filesystem::canonical(given.parent_path(), code);
    return code ? path : (parent / given.filename()).string();
}

dev_t number_of_device(const std::string& path) {
    struct stat found {};
    return ::stat(path.c_str(), &found) == 0 && S_ISBLK(found.st_mode) ? found.st_rdev : 0;
}

} // namespace lockstep::mounts
