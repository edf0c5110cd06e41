#include "agent/drbdmeta/last_disks.hpp"

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <fmt/format.h>

#include "agent/drbdmeta/state_file.hpp"

namespace lockstep::drbdmeta {

namespace {

namespace fs = std::filesystem;

state_file disks_file(unsigned minor) {
    return {minor, "disks", "the last disks"};
}

std::string trimmed_line(const fs::path& path) {
    std::ifstream in(path);
    std::string line;
    std::getline(in, line);
    const std::size_t end = line.find_last_not_of(" \t");
    return end == std::string::npos ? std::string() : line.substr(0, end + 1);
}

// As the kernel tells it, which needs no udev: device-mapper, md, NVMe, SCSI and SATA, virtio,
// loop.
std::string identity_of_drive(const fs::path& directory) {
    constexpr std::array places = {"dm/uuid",          "md/uuid", "wwid",
                                   "device/wwid",      "serial",  "device/serial",
                                   "loop/backing_file"};
    for (const char* place : places) {
        if (const std::string said = trimmed_line(directory / place); !said.empty()) {
            return fmt::format("{}:{}", place, said);
        }
    }
    return {};
}

std::string identity_of(const std::string& name) {
    struct stat seen = {};
    if (::stat(name.c_str(), &seen) != 0 || !S_ISBLK(seen.st_mode)) {
        return {};
    }
    std::error_code unknown;
    const fs::path directory = fs::canonical(
        fmt::format("/sys/dev/block/{}:{}", major(seen.st_rdev), minor(seen.st_rdev)), unknown);
    if (unknown) {
        return {};
    }
    const std::string partition = trimmed_line(directory / "partition");
    if (partition.empty()) {
        return identity_of_drive(directory);
    }
    const std::string drive = identity_of_drive(directory.parent_path());
    return drive.empty() ? drive : fmt::format("{} partition {}", drive, partition);
}

last_disks disks_behind(const disk_names& names) {
    last_disks found;
    found.data = identity_of(names.data);
    if (names.slot != "internal") {
        found.metadata = identity_of(names.metadata);
        found.metadata += found.metadata.empty() ? "" : " " + names.slot;
    }
    return found;
}

} // namespace

result<> check_whose_disks(unsigned minor, const disk_names& given) {
    const state_file file = disks_file(minor);
    const auto text = file.read();
    if (!text || !*text) {
        return {};
    }
    const last_disks own = parse_last_disks(**text);
    const last_disks now = disks_behind(given);
    for (const auto which : {&last_disks::data, &last_disks::metadata}) {
        if ((own.*which).empty() || (now.*which).empty() || own.*which == now.*which) {
            continue;
        }
        const auto other = file.other_minor_with(
            [&](const std::string& noted) { return parse_last_disks(noted).*which == now.*which; });
        if (other) {
            return fail(fmt::format("{} is the disk that minor {} had last, and not that of minor "
                                    "{}",
                                    which == &last_disks::data ? given.data : given.metadata,
                                    *other, minor),
                        {},
                        fmt::format("Have the names of the disks been exchanged? Name each by "
                                    "/dev/disk/by-id in the configuration. If it is meant to be "
                                    "so: rm {}",
                                    file.path()));
        }
    }
    return {};
}

result<> remember_disks(unsigned minor, const disk_names& attached) {
    const state_file file = disks_file(minor);
    const last_disks now = disks_behind(attached);
    const std::string text = last_disks_text(now);
    const auto before = file.read();
    if (before && *before == text) {
        return {};
    }
    // It is no other minor's any more.
    const auto is_ours = [&now](const std::string& noted) {
        const last_disks known = parse_last_disks(noted);
        return (!now.data.empty() && known.data == now.data) ||
               (!now.metadata.empty() && known.metadata == now.metadata);
    };
    while (const auto other = file.other_minor_with(is_ours)) {
        if (auto forgotten = forget_disks(*other); !forgotten) {
            return forgotten;
        }
    }
    return file.write(text);
}

result<> forget_disks(unsigned minor) {
    return disks_file(minor).remove();
}

std::string last_disks_text(const last_disks& value) {
    return fmt::format("data\t{}\nmetadata\t{}\n", value.data, value.metadata);
}

last_disks parse_last_disks(const std::string& text) {
    std::istringstream in(text);
    last_disks value;
    for (std::string line; std::getline(in, line);) {
        const std::size_t tab = line.find('\t');
        const std::string key = line.substr(0, tab);
        if (tab != std::string::npos && (key == "data" || key == "metadata")) {
            (key == "data" ? value.data : value.metadata) = line.substr(tab + 1);
        }
    }
    return value;
}

} // namespace lockstep::drbdmeta
