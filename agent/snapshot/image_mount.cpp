#include "agent/snapshot/image_mount.hpp"

#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <cerrno>
#include <filesystem>
#include <vector>

#include <fmt/format.h>

#include "agent/snapshot/image_server.hpp"
#include "kernel/base/mount_calls.hpp"
#include "kernel/base/program.hpp"

namespace lockstep::snapshots {

namespace {

constexpr unsigned loop_major = 7;

result<> run_mount(std::vector<std::string> words) {
    return run_and_collect({.words = std::move(words)}).and_then([](const program_output& end) {
        return end.exit_code == 0 ? result<>{} : fail(end.text.substr(0, end.text.find('\n')));
    });
}

bool has_magic(undo_image& image, std::uint64_t offset, std::string_view magic) {
    std::string found(magic.size(), '\0');
    return offset + magic.size() <= image.header().device_bytes &&
           image.read(offset, std::as_writable_bytes(std::span(found))) && found == magic;
}

// Another program may take a free device first.
result<loop_device> attach_loop(const owned_fd& file) {
    constexpr int attempts = 100;
    const owned_fd control(::open("/dev/loop-control", O_RDWR | O_CLOEXEC));
    loop_config config = {};
    config.fd = static_cast<std::uint32_t>(file.get());
    config.info.lo_flags = LO_FLAGS_AUTOCLEAR;
    for (int attempt = 0; attempt < attempts && control.valid(); ++attempt) {
        const int index = ::ioctl(control.get(), LOOP_CTL_GET_FREE);
        if (index < 0) {
            break;
        }
        loop_device made{{}, fmt::format("/dev/loop{}", index)};
        // A container's /dev gets no new nodes by itself.
        ::mknod(made.path.c_str(), S_IFBLK | 0600,
                makedev(loop_major, static_cast<unsigned>(index)));
        made.open.reset(::open(made.path.c_str(), O_RDWR | O_CLOEXEC));
        if (struct stat status = {}; ::fstat(made.open.get(), &status) == 0 &&
                                     ::ioctl(made.open.get(), LOOP_CONFIGURE, &config) == 0) {
            made.number = status.st_rdev;
            return made;
        }
    }
    return fail_errno(errno, "cannot set up a loop device", {}, "load the module loop");
}

} // namespace

result<> show_as_file(undo_image& image, const std::string& path) {
    if (!owned_fd(::open(path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600)).valid()) {
        return fail_errno(errno, "cannot create the file for the image", path);
    }
    return serve_as_mount(image).and_then([&path](const owned_fd& mount) {
        return mount_calls::attach(mount.get(), path.c_str()) == 0
                   ? result<>{}
                   : fail_errno(errno, "cannot mount the image", path);
    });
}

result<loop_device> show_as_device(undo_image& image) {
    return serve_as_writable_file(image).and_then(attach_loop);
}

result<std::string> options_for_copy(undo_image& image) {
    if (has_magic(image, 0x10040, "_BHRfS_M")) {
        return fail("a copy of Btrfs must not be mounted beside its original", {},
                    "use the raw image, or a snapshot of Btrfs itself");
    }
    // XFS would keep the original from being mounted, and ext4 may be set to panic at an error.
    return has_magic(image, 0, "XFSB")           ? "nouuid"
           : has_magic(image, 0x438, "\x53\xef") ? "errors=remount-ro"
                                                 : "defaults";
}

result<> mount_file_system(undo_image& image, const std::string& directory) {
    if (std::error_code ignored; !std::filesystem::is_directory(directory, ignored)) {
        return fail("this is not a directory", directory, "create it first");
    }
    return options_for_copy(image).and_then([&](const std::string& options) {
        return show_as_device(image).and_then([&](const loop_device& device) {
            // The device is writable, so the kernel replays the journal even for this mount.
            return run_mount({"mount", "--no-mtab", "-o", "ro,nosuid,nodev," + options, "--source",
                              device.path, "--target", directory})
                .map_error([&directory](const error& why) {
                    return error{"the image holds no file system that can be mounted: " + why.what,
                                 directory, "read its blocks from the raw image"};
                });
        });
    });
}

} // namespace lockstep::snapshots
