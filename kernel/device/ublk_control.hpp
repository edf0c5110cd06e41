// The kernel's ublk driver, by /dev/ublk-control. These functions block, some until the engine has
// answered a request: they are for processes of the keeper.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>

#include "kernel/base/error.hpp"
#include "kernel/device/disk_topology.hpp"
#include "kernel/device/volume_io.hpp"

namespace lockstep::device {

using ublk_id = std::uint32_t;

struct ublk_request {
    std::uint64_t mark = 0; // whose it is; see find_ublk()
    std::uint32_t logical_block_bytes = 512;
    bool read_only = false;
    bool can_discard = false;
    std::uint32_t discard_granularity_bytes = default_discard_granularity_bytes;
    // Its requests wait for the next engine when this one has died; else they fail.
    bool outlives_engine = false;
    disk_topology topology;
};

// Loads the driver and the device mapper. An error says why this kernel won't do.
result<> prepare_ublk();

// Its character device exists then.
result<ublk_id> add_ublk(const ublk_request& wanted);
// Waits until that process has asked for requests; then the block device exists.
result<> start_ublk(ublk_id id, pid_t server);
// Waits until the kernel has let go of the engine that has died.
result<> begin_ublk_recovery(ublk_id id);
// As start_ublk(); the open requests come again.
result<> end_ublk_recovery(ublk_id id, pid_t server);
std::optional<ublk_id> find_ublk(std::uint64_t mark);
// Whoever uses it gets errors.
result<> delete_ublk(ublk_id id);

} // namespace lockstep::device
