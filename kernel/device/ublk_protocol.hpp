// What the ublk driver of Linux 6.12 knows and the headers of 6.1 do not, and what all our ublk
// devices have in common. Source: include/uapi/linux/ublk_cmd.h.
#pragma once

#include <linux/ioctl.h>
#include <linux/ublk_cmd.h>

#include <cstdint>

namespace lockstep::device::ublk {

// Commands are numbered as ioctls are.
constexpr std::uint32_t changing(std::uint32_t number) {
    return _IOWR('u', number, ublksrv_ctrl_cmd);
}
constexpr std::uint32_t get_info = _IOR('u', UBLK_CMD_GET_DEV_INFO, ublksrv_ctrl_cmd);
constexpr std::uint32_t get_features = _IOR('u', 0x13, ublksrv_ctrl_cmd);
constexpr std::uint32_t delete_without_waiting = _IOR('u', 0x14, ublksrv_ctrl_cmd);
constexpr std::uint32_t fetch = _IOWR('u', UBLK_IO_FETCH_REQ, ublksrv_io_cmd);
constexpr std::uint32_t commit_and_fetch = _IOWR('u', UBLK_IO_COMMIT_AND_FETCH_REQ, ublksrv_io_cmd);

constexpr std::uint64_t feature_ioctl_numbers = 1U << 6;
constexpr std::uint64_t feature_user_copy = 1U << 7;
constexpr std::uint64_t features_of_recovery = UBLK_F_USER_RECOVERY | UBLK_F_USER_RECOVERY_REISSUE;

// Where the data of a request of the first queue is in the character device.
constexpr std::uint64_t data_position(std::uint16_t tag) {
    constexpr unsigned bits_per_request = 25;
    return UBLKSRV_IO_BUF_OFFSET + (std::uint64_t{tag} << bits_per_request);
}

// An engine of a later version takes a device over as it is: these never change.
constexpr std::uint16_t queue_depth = 128;
constexpr std::uint64_t volume_offset_bytes = 1ULL << 30;
constexpr std::uint64_t device_bytes = (1ULL << 50) + 2 * volume_offset_bytes;

} // namespace lockstep::device::ublk
