#include "daemon/cli/versions/private_view.hpp"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>

#include <cerrno>
#include <filesystem>

#include <fmt/format.h>

#include "daemon/cli/versions/collection.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::apply {

namespace {

namespace fs = std::filesystem;

// Other entries are mounted, not copied: they may be large, or whole trees.
result<> mirror_entry(const fs::directory_entry& from, const fs::path& to, bool is_copied) {
    std::error_code code;
    if (from.is_symlink(code)) {
        fs::copy_symlink(from, to, code);
    } else if (is_copied && from.is_regular_file(code)) {
        fs::copy_file(from, to, code);
    } else {
        if (from.is_directory(code)) {
            fs::create_directory(to, code);
        } else {
            const owned_fd place(::open(to.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
        }
        // The entry may have been removed since it was listed.
        if (::mount(from.path().c_str(), to.c_str(), nullptr, MS_BIND | MS_REC, nullptr) != 0 &&
            errno != ENOENT) {
            return fail_errno(errno, "cannot be mounted for the check", to);
        }
    }
    return code ? fail(code.message(), to) : result<>{};
}

result<> shadow_directory(const fs::path& directory, const std::set<std::string>& copied) {
    if (directory == directory.root_path()) {
        return fail("a file cannot be applied into the root directory, or a new one below it",
                    directory, "create its directory on each node first");
    }
    const owned_fd original(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!original.valid() || ::mount("tmpfs", directory.c_str(), "tmpfs", 0, "mode=755") != 0) {
        return fail_errno(errno, "cannot be copied for the check", directory);
    }
    std::error_code code;
    for (const auto& each :
         fs::directory_iterator(fmt::format("/proc/self/fd/{}", original.get()), code)) {
        const fs::path to = directory / each.path().filename();
        if (auto mirrored = mirror_entry(each, to, copied.contains(to)); !mirrored) {
            return mirrored;
        }
    }
    return code ? fail(code.message(), directory) : result<>{};
}

} // namespace

result<> enter_private_view(const std::set<std::string>& paths) {
    if (::unshare(CLONE_NEWNS) != 0 ||
        ::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) {
        return fail_errno(errno, "the check cannot create a mount namespace");
    }
    std::set<std::string> files;
    std::set<fs::path> directories; // a parent comes before its children
    for (const std::string& path : paths) {
        files.insert(resolved(path));
        // A write follows a symbolic link, and a removal does not.
        for (fs::path directory : {fs::path(resolved(path)).parent_path(),
                                   fs::path(resolved(fs::path(path).parent_path()))}) {
            for (std::error_code code;
                 !fs::exists(directory, code) && directory.has_relative_path();) {
                directory = directory.parent_path();
            }
            directories.insert(directory);
        }
    }
    for (const fs::path& each : directories) {
        if (auto shadowed = shadow_directory(each, files); !shadowed) {
            return shadowed;
        }
    }
    return {};
}

} // namespace lockstep::apply
