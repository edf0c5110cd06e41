#include "agent/snapshot/image_server.hpp"

#define FUSE_USE_VERSION 31
#include <fcntl.h>
#include <fuse.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <sched.h>
#include <vector>

#include "kernel/base/mount_calls.hpp"
#include "kernel/base/program.hpp"

namespace lockstep::snapshots {

namespace {

struct served_image {
    undo_image& image;
    bool is_in_directory;
};

owned_fd first_namespace; // valid once this process has left it

served_image& served() {
    return *static_cast<served_image*>(fuse_get_context()->private_data);
}

std::size_t clipped(std::size_t bytes, off_t offset) {
    const std::uint64_t end = served().image.header().device_bytes;
    return std::min<std::uint64_t>(bytes, end - std::min(end, static_cast<std::uint64_t>(offset)));
}

fuse_operations image_operations() {
    fuse_operations all = {};
    all.getattr = [](const char* path, struct stat* status, fuse_file_info*) {
        const bool is_directory = served().is_in_directory && std::string_view(path) == "/";
        status->st_mode = is_directory ? S_IFDIR | 0700 : S_IFREG | 0600;
        status->st_nlink = 1;
        status->st_size = static_cast<off_t>(served().image.header().device_bytes);
        status->st_mtime = static_cast<time_t>(served().image.header().unix_time);
        return 0;
    };
    all.open = [](const char*, fuse_file_info* file) {
        file->direct_io = served().is_in_directory; // the loop device has a cache already
        return 0;
    };
    all.read = [](const char*, char* into, std::size_t bytes, off_t offset, fuse_file_info*) {
        bytes = clipped(bytes, offset);
        return bytes == 0 || served().image.read(static_cast<std::uint64_t>(offset),
                                                 std::as_writable_bytes(std::span(into, bytes)))
                   ? static_cast<int>(bytes)
                   : -EIO;
    };
    all.write = [](const char*, const char* from, std::size_t bytes, off_t offset,
                   fuse_file_info*) {
        bytes = clipped(bytes, offset);
        return served().image.write(static_cast<std::uint64_t>(offset),
                                    std::as_bytes(std::span(from, bytes)))
                   ? static_cast<int>(bytes)
                   : -EIO;
    };
    return all;
}

// A signal for the caller's terminal or unit must not take the disk from under a file system.
[[noreturn]] void serve(served_image what, int channel) {
    ::setsid();
    ::setns(first_namespace.get(), CLONE_NEWNS);
    [[maybe_unused]] const int ignored = ::chdir("/");
    ::signal(SIGTERM, SIG_IGN);
    ::prctl(PR_SET_NAME, "lockstep-image");
    std::vector<int> kept = what.image.descriptors();
    kept.push_back(channel);
    const int null = ::open("/dev/null", O_RDWR | O_CLOEXEC);
    for (const int each : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
        ::dup2(null, each);
    }
    std::ranges::sort(kept);
    unsigned next = STDERR_FILENO + 1;
    for (const int each : kept) {
        if (each >= static_cast<int>(next)) {
            ::close_range(next, static_cast<unsigned>(each) - 1, 0);
            next = static_cast<unsigned>(each) + 1;
        }
    }
    ::close_range(next, ~0U, 0);
    std::vector<std::string> words{"lockstep-image", "-s", "-f",
                                   "/dev/fd/" + std::to_string(channel)};
    const fuse_operations operations = image_operations();
    ::_exit(fuse_main(static_cast<int>(words.size()), exec_list(words).data(), &operations, &what));
}

result<owned_fd> start_server(served_image what) {
    const owned_fd channel(::open("/dev/fuse", O_RDWR | O_CLOEXEC));
    const owned_fd context(channel.valid() ? mount_calls::open_context("fuse") : -1);
    const auto set = [&context](const char* key, const std::string& value) {
        return mount_calls::set_option(context.get(), key, value.c_str()) == 0;
    };
    const bool is_made =
        context.valid() && set("source", "lockstep-image") && set("subtype", "lockstep-image") &&
        set("fd", std::to_string(channel.get())) &&
        set("rootmode", what.is_in_directory ? "40000" : "100000") && set("user_id", "0") &&
        set("group_id", "0") && mount_calls::create(context.get()) == 0;
    const unsigned attributes = MS_NOSUID | MS_NODEV | (what.is_in_directory ? 0 : MS_RDONLY);
    owned_fd mount(is_made ? mount_calls::mount(context.get(), attributes) : -1);
    const pid_t child = mount.valid() ? ::fork() : -1;
    if (child < 0) {
        return fail_errno(errno, "cannot mount the image", {},
                          "run this as root, with the fuse module loaded");
    }
    if (child == 0) {
        serve(what, channel.get());
    }
    what.image.note_server(child, channel.get());
    return mount;
}

} // namespace

result<> enter_mount_namespace() {
    first_namespace.reset(::open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC));
    return first_namespace.valid() && ::unshare(CLONE_NEWNS) == 0 &&
                   ::mount(nullptr, "/", nullptr, MS_REC | MS_SLAVE, nullptr) == 0
               ? result<>{}
               : fail_errno(errno, "cannot make a mount namespace");
}

result<owned_fd> serve_as_mount(undo_image& image) {
    return start_server({image, false});
}

result<owned_fd> serve_as_writable_file(undo_image& image) {
    return start_server({image, true}).and_then([](const owned_fd& mount) -> result<owned_fd> {
        owned_fd file(::openat(mount.get(), "lockstep:image", O_RDWR | O_CLOEXEC));
        return file.valid() ? result<owned_fd>(std::move(file))
                            : fail_errno(errno, "cannot open the image");
    });
}

} // namespace lockstep::snapshots
