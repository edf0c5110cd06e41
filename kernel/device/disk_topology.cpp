#include "kernel/device/disk_topology.hpp"

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <fstream>

namespace lockstep::device {

disk_topology topology_of(const std::string& disk) {
    struct stat node = {};
    if (::stat(disk.c_str(), &node) != 0 || !S_ISBLK(node.st_mode)) {
        return {};
    }
    const std::string own = "/sys/dev/block/" + std::to_string(major(node.st_rdev)) + ":" +
                            std::to_string(minor(node.st_rdev)) + "/";
    const auto value_of = [&own](const std::string& attribute) {
        std::uint32_t value = 0;
        std::ifstream(own + attribute) >> value;
        return value;
    };
    const std::string queue = value_of("partition") != 0 ? "../queue/" : "queue/";
    return {value_of(queue + "physical_block_size"), value_of(queue + "minimum_io_size"),
            value_of(queue + "optimal_io_size"), value_of(queue + "rotational") != 0};
}

} // namespace lockstep::device
