// The table of a device-mapper device, as `dmsetup table` prints it.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace lockstep::host {

struct mapper_target {
    std::string type;
    std::vector<std::string> parameters;
};

// `device` is its directory in sysfs. Empty if the table cannot be read, or exceeds 1 MiB.
std::vector<mapper_target> read_mapper_table(const std::filesystem::path& device);

} // namespace lockstep::host
