#include "kernel/host/discard_guarantee.hpp"

#include <fcntl.h>
#include <scsi/sg.h>
#include <sys/ioctl.h>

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

bool discards_to_zeroes(const std::filesystem::path& device) {
    std::error_code ignored;
    const std::filesystem::path own = std::filesystem::canonical(device, ignored);
    const std::string name = own.filename();
    std::string uuid;
    std::ifstream(own / "dm/uuid") >> uuid;
    if (name.starts_with("zd") || uuid.ends_with("-tpool") || uuid.ends_with("-vpool")) {
        return true;
    }
    if (std::filesystem::exists(own / "partition", ignored)) {
        return discards_to_zeroes(own.parent_path());
    }
    if (std::filesystem::exists(own / "device/scsi_disk", ignored)) {
        return disk_promises_zeroes(name);
    }
    // Zeroes below dm-crypt, and the origin of a snapshot, read as other data above.
    bool is_stacked = false;
    for (const auto& below : std::filesystem::directory_iterator(own / "slaves", ignored)) {
        if (uuid.starts_with("CRYPT-") || uuid.ends_with("-real") || !discards_to_zeroes(below)) {
            return false;
        }
        is_stacked = true;
    }
    return is_stacked;
}

} // namespace lockstep::host
