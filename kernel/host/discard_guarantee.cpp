#include "kernel/host/discard_guarantee.hpp"

#include <fcntl.h>
#include <scsi/sg.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <string>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::host {

// The bit LBPRZ of READ CAPACITY (16). For SATA, Linux sets it only on models that it trusts.
static bool disk_promises_zeroes(const std::string& name) {
    std::array<unsigned char, 32> answer{};
    std::array<unsigned char, 16> command{0x9e, 0x10};
    command[13] = answer.size();
    sg_io_hdr call{};
    call.interface_id = 'S';
    call.dxfer_direction = SG_DXFER_FROM_DEV;
    call.cmd_len = command.size();
    call.cmdp = command.data();
    call.dxfer_len = answer.size();
    call.dxferp = answer.data();
    call.timeout = 10'000;
    const owned_fd disk(::open(("/dev/" + name).c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    return disk.valid() && ::ioctl(disk.get(), SG_IO, &call) == 0 &&
           (call.info & SG_INFO_OK_MASK) == SG_INFO_OK && (answer[14] & 0x40U) != 0;
}

// Above other targets, such as crypt, cache or snapshot, zeroes may read as other data.
static bool passes_requests_on(const mapper_target& target) {
    // A third parameter names an external origin, which shows through the freed chunks.
    if (target.type == "thin") {
        return target.parameters.size() == 2;
    }
    return target.type == "linear" || target.type == "striped" || target.type == "multipath" ||
           target.type == "raid" || target.type == "mirror";
}

freed_blocks freed_blocks_of(const std::filesystem::path& device, const table_reader& table_of) {
    std::error_code ignored;
    const std::filesystem::path own = std::filesystem::canonical(device, ignored);
    const std::string name = own.filename();
    if (name.starts_with("zd")) {
        return freed_blocks::read_as_zeroes;
    }
    if (std::filesystem::exists(own / "partition", ignored)) {
        return freed_blocks_of(own.parent_path(), table_of);
    }
    if (std::filesystem::exists(own / "device/scsi_disk", ignored)) {
        return disk_promises_zeroes(name) ? freed_blocks::read_as_zeroes
                                          : freed_blocks::are_undefined;
    }
    auto worst = freed_blocks::read_as_zeroes;
    if (std::filesystem::exists(own / "dm", ignored)) {
        std::string uuid;
        std::ifstream(own / "dm/uuid") >> uuid;
        // The table of dm-crypt would bring its key into this process.
        const auto table =
            uuid.starts_with("CRYPT-") ? std::vector<mapper_target>() : table_of(own);
        if (table.size() == 1 && (table[0].type == "thin-pool" || table[0].type == "vdo")) {
            return std::ranges::count(table[0].parameters, "skip_block_zeroing") == 0
                       ? freed_blocks::read_as_zeroes
                       : freed_blocks::change_when_allocated;
        }
        if (table.empty() || !std::ranges::all_of(table, passes_requests_on)) {
            worst = freed_blocks::are_undefined;
        }
    }
    bool is_stacked = false;
    for (const auto& below : std::filesystem::directory_iterator(own / "slaves", ignored)) {
        worst = std::max(worst, freed_blocks_of(below, table_of));
        is_stacked = true;
    }
    return is_stacked ? worst : freed_blocks::are_undefined;
}

std::filesystem::path sysfs_directory(dev_t device) {
    return "/sys/dev/block/" + std::to_string(major(device)) + ":" + std::to_string(minor(device));
}

} // namespace lockstep::host
