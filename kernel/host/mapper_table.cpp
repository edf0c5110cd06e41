#include "kernel/host/mapper_table.hpp"

#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <sys/ioctl.h>

#include <cstring>
#include <fstream>
#include <iterator>
#include <sstream>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::host {

std::vector<mapper_target> read_mapper_table(const std::filesystem::path& device) {
    constexpr std::size_t bytes_max = 1U << 20U;
    std::string name;
    std::getline(std::ifstream(device / "dm/name"), name);
    dm_ioctl head = {};
    head.version[0] = DM_VERSION_MAJOR;
    head.data_size = bytes_max;
    head.data_start = sizeof head;
    head.flags = DM_STATUS_TABLE_FLAG;
    name.copy(head.name, sizeof head.name - 1);
    std::vector<char> answer(bytes_max + 1);
    std::memcpy(answer.data(), &head, sizeof head);
    const owned_fd control(::open("/dev/mapper/control", O_RDWR | O_CLOEXEC));
    if (!control.valid() || ::ioctl(control.get(), DM_TABLE_STATUS, answer.data()) != 0) {
        return {};
    }
    std::memcpy(&head, answer.data(), sizeof head);
    if ((head.flags & DM_BUFFER_FULL_FLAG) != 0) {
        return {};
    }
    std::vector<mapper_target> table;
    dm_target_spec target = {};
    for (std::uint32_t index = 0; index < head.target_count; ++index) {
        // In an answer, `next` counts from the first target.
        const char* const at = answer.data() + head.data_start + target.next;
        std::memcpy(&target, at, sizeof target);
        std::istringstream words(at + sizeof target);
        table.push_back({target.target_type, {std::istream_iterator<std::string>(words), {}}});
    }
    return table;
}

} // namespace lockstep::host
