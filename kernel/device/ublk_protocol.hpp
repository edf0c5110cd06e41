// The interface of the ublk driver of Linux 6.12, as far as we use it, and what all our ublk
// devices have in common. The headers of older systems lack it. Source:
// include/uapi/linux/ublk_cmd.h.
#pragma once

#include <linux/ioctl.h>

#include <array>
#include <cstdint>

namespace lockstep::device::ublk {

struct control_command {
    std::uint32_t device;
    std::uint16_t queue;
    std::uint16_t body_bytes;
    std::uint64_t body_address;
    std::array<std::uint64_t, 2> data;
};

struct device_info {
    std::uint16_t queues;
    std::uint16_t queue_depth;
    std::uint32_t state;
    std::uint32_t request_bytes_max;
    std::uint32_t device;
    std::uint64_t server;
    std::uint64_t features;
    std::uint64_t mark; // the server's own
    std::array<std::uint64_t, 3> reserved;
};

struct parameters {
    std::uint32_t bytes;
    std::uint32_t parts;
    std::uint32_t attributes;
    std::uint8_t logical_block_shift;
    std::uint8_t physical_block_shift;
    std::uint8_t optimal_io_shift;
    std::uint8_t minimum_io_shift;
    std::uint32_t request_sectors_max;
    std::uint32_t chunk_sectors;
    std::uint64_t sectors;
    std::uint64_t boundary_mask;
    std::uint32_t discard_alignment;
    std::uint32_t discard_granularity;
    std::uint32_t discard_sectors_max;
    std::uint32_t zeroes_sectors_max;
    std::uint16_t discard_segments_max;
    std::array<std::uint16_t, 3> reserved;
};
constexpr std::uint32_t basic_part = 1, discard_part = 2;
constexpr std::uint32_t is_read_only = 1, is_rotational = 2, has_cache = 4, has_fua = 8;

enum class operation : std::uint8_t { read, write, flush, discard, write_zeroes = 5 };
constexpr std::uint32_t flag_fua = 1U << 13, flag_no_unmap = 1U << 15;

struct request {
    std::uint32_t flags; // the lowest byte is the operation
    std::uint32_t sectors;
    std::uint64_t first_sector;
    std::uint64_t address;

    operation what() const { return static_cast<operation>(flags); }
};

struct io_command {
    std::uint16_t queue;
    std::uint16_t tag;
    std::int32_t result;
    std::uint64_t address;
};

static_assert(sizeof(control_command) == 32 && sizeof(device_info) == 64 &&
              sizeof(parameters) == 64 && sizeof(request) == 24 && sizeof(io_command) == 16);

// Commands are numbered as ioctls are.
constexpr std::uint32_t get_info = _IOR('u', 0x02, control_command);
constexpr std::uint32_t add_device = _IOWR('u', 0x04, control_command);
constexpr std::uint32_t start_device = _IOWR('u', 0x06, control_command);
constexpr std::uint32_t set_parameters = _IOWR('u', 0x08, control_command);
constexpr std::uint32_t start_recovery = _IOWR('u', 0x10, control_command);
constexpr std::uint32_t end_recovery = _IOWR('u', 0x11, control_command);
constexpr std::uint32_t get_features = _IOR('u', 0x13, control_command);
constexpr std::uint32_t delete_without_waiting = _IOR('u', 0x14, control_command);
constexpr std::uint32_t fetch = _IOWR('u', 0x20, io_command);
constexpr std::uint32_t commit_and_fetch = _IOWR('u', 0x21, io_command);

constexpr std::uint64_t features_of_recovery = 1U << 3 | 1U << 4; // with the reissue of requests
constexpr std::uint64_t feature_ioctl_numbers = 1U << 6;
constexpr std::uint64_t feature_user_copy = 1U << 7;

// Where the data of a request of the first queue is in the character device.
constexpr std::uint64_t data_position(std::uint16_t tag) {
    constexpr unsigned bits_per_request = 25;
    return 0x8000'0000 + (std::uint64_t{tag} << bits_per_request);
}

// An engine of a later version takes a device over as it is: these never change.
constexpr std::uint16_t queue_depth = 128;
constexpr std::uint64_t volume_offset_bytes = 1ULL << 30;
constexpr std::uint64_t device_bytes = (1ULL << 50) + 2 * volume_offset_bytes;

} // namespace lockstep::device::ublk
