#include "agent/divergence/image_mount.hpp"

#define FUSE_USE_VERSION 31
#include <fcntl.h>
#include <fuse.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <vector>

#include "kernel/base/program.hpp"

namespace lockstep::divergence {

namespace {

discarded_image& served() {
    return *static_cast<discarded_image*>(fuse_get_context()->private_data);
}

std::size_t clipped(std::size_t bytes, off_t offset) {
    const std::uint64_t end = served().header().device_bytes;
    return std::min<std::uint64_t>(bytes, end - std::min(end, static_cast<std::uint64_t>(offset)));
}

fuse_operations image_operations() {
    fuse_operations all = {};
    all.getattr = [](const char*, struct stat* status, fuse_file_info*) {
        status->st_mode = S_IFREG | 0600;
        status->st_nlink = 1;
        status->st_size = static_cast<off_t>(served().header().device_bytes);
        status->st_mtime = static_cast<time_t>(served().header().unix_time);
        return 0;
    };
    all.read = [](const char*, char* into, std::size_t bytes, off_t offset, fuse_file_info*) {
        bytes = clipped(bytes, offset);
        return bytes == 0 || served().read(static_cast<std::uint64_t>(offset),
                                           std::as_writable_bytes(std::span(into, bytes)))
                   ? static_cast<int>(bytes)
                   : -EIO;
    };
    all.write = [](const char*, const char* from, std::size_t bytes, off_t offset,
                   fuse_file_info*) {
        bytes = clipped(bytes, offset);
        return served().write(static_cast<std::uint64_t>(offset),
                              std::as_bytes(std::span(from, bytes)))
                   ? static_cast<int>(bytes)
                   : -EIO;
    };
    return all;
}

bool has_succeeded(pid_t child) {
    return child > 0 && wait_for_program(child) == 0;
}

result<> serve(discarded_image& image, const std::string& path, const char* options) {
    if (!owned_fd(::open(path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600)).valid()) {
        return fail_errno(errno, "cannot create the file for the image", path);
    }
    const pid_t child = ::fork();
    if (child == 0) {
        // libfuse exits with 0 here once the mount exists, and goes on in the background.
        std::vector<std::string> words{"lockstep-discarded", "-s", "-o", options,
                                       std::filesystem::absolute(path)};
        const fuse_operations operations = image_operations();
        ::_exit(fuse_main(static_cast<int>(words.size()), exec_list(words).data(), &operations,
                          &image));
    }
    if (!has_succeeded(child)) {
        return fail("cannot mount the image", path,
                    "run this as root, with the fuse module loaded");
    }
    return {};
}

bool run_mount(std::vector<std::string> words) {
    return has_succeeded(start_program({.words = std::move(words)}).value_or(-1));
}

bool holds_xfs(discarded_image& image) {
    std::array<char, 4> magic{};
    return image.read(0, std::as_writable_bytes(std::span(magic))) &&
           magic == std::array{'X', 'F', 'S', 'B'};
}

} // namespace

result<> show_as_file(discarded_image& image, const std::string& path) {
    return serve(image, path, "ro");
}

result<> mount_file_system(discarded_image& image, const std::string& directory,
                           const std::string& scratch) {
    if (std::error_code ignored; !std::filesystem::is_directory(directory, ignored)) {
        return fail("this is not a directory", directory, "create it first");
    }
    const std::string file = scratch + "/discarded-" + std::to_string(::getpid());
    // The first mount is writable, so that the journal is replayed. XFS would refuse its UUID while
    // the surviving side is mounted.
    const char* const options = holds_xfs(image) ? "loop,nosuid,nodev,nouuid" : "loop,nosuid,nodev";
    auto done = serve(image, file, "rw").and_then([&]() -> result<> {
        if (run_mount({"mount", "-o", options, "--source", file, "--target", directory}) &&
            run_mount({"mount", "-o", "remount,ro", "--target", directory})) {
            return {};
        }
        return fail("the discarded side holds no file system that can be mounted", directory,
                    "use --image FILE to read its blocks");
    });
    // Now only the loop device holds the image, so unmounting the directory ends the server.
    ::umount2(file.c_str(), MNT_DETACH);
    ::unlink(file.c_str());
    return done;
}

} // namespace lockstep::divergence
