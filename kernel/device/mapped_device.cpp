#include "kernel/device/mapped_device.hpp"

#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include <array>
#include <cerrno>
#include <cstddef>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::device {

namespace {

constexpr const char* mapper_control_path = "/dev/mapper/control";
// For udev's rules, in the upper half of an event's cookie: it is a real change of the device, and
// its links are theirs to make. The lower half is 0: nobody waits. Source: libdevmapper.h.
constexpr std::uint32_t udev_cookie = (0x40U | 0x20U) << 16;

struct mapper_message {
    dm_ioctl head = {};
    dm_target_spec target = {};
    std::array<char, 128> parameters = {};
};

result<> tell_mapper(unsigned long command, const std::string& name, mapper_message& message,
                     const char* what) {
    message.head.version[0] = DM_VERSION_MAJOR;
    message.head.data_size = sizeof message;
    message.head.data_start = offsetof(mapper_message, target);
    message.head.event_nr = udev_cookie;
    name.copy(message.head.name, sizeof message.head.name - 1);
    const owned_fd control(::open(mapper_control_path, O_RDWR | O_CLOEXEC));
    if (control.valid() && ::ioctl(control.get(), command, &message) == 0) {
        return {};
    }
    const int problem = errno;
    auto why =
        fail_errno(problem, what, control.valid() ? "/dev/mapper/" + name : mapper_control_path);
    why.value().code = problem;
    return why;
}

} // namespace

result<> prepare_device_mapper() {
    mapper_message message;
    return tell_mapper(DM_VERSION, {}, message, "the device mapper can't be used");
}

result<std::uint64_t> create_mapping(const std::string& name, const std::string& uuid,
                                     std::uint32_t minor) {
    mapper_message message;
    message.head.flags = DM_PERSISTENT_DEV_FLAG;
    message.head.dev = ::makedev(0, minor);
    uuid.copy(message.head.uuid, sizeof message.head.uuid - 1);
    return tell_mapper(DM_DEV_CREATE, name, message, "cannot make the device").map([&] {
        return std::uint64_t{message.head.dev};
    });
}

result<std::uint64_t> find_mapping(const std::string& name) {
    mapper_message message;
    return tell_mapper(DM_DEV_STATUS, name, message, "the device is gone").map([&] {
        return std::uint64_t{message.head.dev};
    });
}

result<int> open_count(const std::string& name) {
    mapper_message message;
    return tell_mapper(DM_DEV_STATUS, name, message, "the device is gone").map([&] {
        return int{message.head.open_count};
    });
}

result<> map_range(const std::string& name, const std::string& below, std::uint64_t offset_bytes,
                   std::uint64_t size_bytes, bool is_read_only) {
    mapper_message table;
    table.head.flags = is_read_only ? DM_READONLY_FLAG : 0;
    table.head.target_count = 1;
    table.target.length = size_bytes / 512;
    std::string_view("linear").copy(table.target.target_type, sizeof table.target.target_type - 1);
    (below + ' ' + std::to_string(offset_bytes / 512))
        .copy(table.parameters.data(), table.parameters.size() - 1);
    if (auto loaded = tell_mapper(DM_TABLE_LOAD, name, table, "device-mapper rejected the table");
        !loaded) {
        return loaded;
    }
    mapper_message resume;
    resume.head.flags = DM_SKIP_LOCKFS_FLAG;
    return tell_mapper(DM_DEV_SUSPEND, name, resume, "cannot resume the device-mapper device");
}

result<> remove_mapping(const std::string& name, bool deferred) {
    mapper_message message;
    message.head.flags = deferred ? DM_DEFERRED_REMOVE : 0;
    return tell_mapper(DM_DEV_REMOVE, name, message, "cannot remove the device");
}

} // namespace lockstep::device
