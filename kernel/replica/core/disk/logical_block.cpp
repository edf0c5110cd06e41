#include "kernel/replica/core/disk/logical_block.hpp"

#include <fmt/format.h>

#include "kernel/replica/core/resource_context.hpp"
#include "kernel/state/size_agreement.hpp"

namespace lockstep::replica {

namespace {

// The sizes that disks have, and file systems know.
bool is_block(std::uint64_t bytes) {
    return bytes == 512 || bytes == 4096;
}

// From its promotion on a device keeps the block that its users were told.
bool may_be_in_use(const volume& target) {
    return target.context.common.role == role::primary && target.size_sectors != 0;
}

// 0: it has not said.
std::uint32_t block_of_peer(const peer_volume& target, const std::optional<wire::sizes>& sizes) {
    if (!sizes || !target.peer.link.rules.has_queue_limits()) {
        return 0;
    }
    const std::uint32_t block = sizes->limits.logical_block;
    return is_block(block) ? block : 0;
}

void set_block(volume& target, std::uint32_t bytes) {
    target.logical_block_bytes = bytes;
    if (target.disk == nullptr) {
        return;
    }
    local_disk& own = *target.disk;
    const std::uint32_t of_disk = own.properties.logical_block_bytes;
    const std::uint64_t stored = bytes == of_disk ? 0 : bytes;
    if (own.super.device_block == stored) {
        return;
    }
    own.super.device_block = stored;
    own.mark_superblock();
    if (bytes < of_disk) {
        target.context.log(
            log_level::notice, target,
            fmt::format("the device has blocks of {} bytes, and this disk of {}: a smaller "
                        "write costs a read before it",
                        bytes, of_disk));
    }
}

} // namespace

void take_block_of_disk(volume& target) {
    const local_disk& own = *target.disk;
    const std::uint64_t stored = own.super.device_block;
    const std::uint32_t known =
        is_block(stored) ? static_cast<std::uint32_t>(stored) : own.properties.logical_block_bytes;
    set_block(target, may_be_in_use(target) ? target.logical_block_bytes : known);
}

void agree_on_block(peer_volume& target, const std::optional<wire::sizes>& sizes, role peer_role,
                    connection next) {
    const std::uint32_t own = target.own.logical_block_bytes;
    const std::uint32_t peer = block_of_peer(target, sizes);
    const bool in_use = may_be_in_use(target.own);
    set_block(target.own, state::agreed_block({own, peer, in_use, peer_role, next}));
    if (in_use && peer > own && !target.peer.handshake.peer_is_lockstep()) {
        target.peer.context.log(
            log_level::warning, target,
            fmt::format("the peer's disk has blocks of {} bytes, and this device, which is in "
                        "use, of {}: the peer will drop its disk at the first smaller write. "
                        "Give it a disk with blocks of {} bytes",
                        peer, own, own));
    }
}

void take_block_of_data(volume& target, std::uint32_t bytes) {
    if (!may_be_in_use(target)) {
        set_block(target, bytes);
    }
}

} // namespace lockstep::replica
