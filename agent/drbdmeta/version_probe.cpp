#include "agent/drbdmeta/version_probe.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <vector>

#include "agent/drbdmeta/last_known.hpp"
#include "agent/drbdmeta/md_device.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/format/pair_superblock.hpp"

namespace lockstep::drbdmeta {

std::optional<std::uint32_t> peer_if_v09(const invocation& call, std::optional<unsigned> minor) {
    const owned_fd disk(::open(call.device.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
    const off_t size = ::lseek(disk.get(), 0, SEEK_END);
    if (size < 0) {
        return {};
    }
    // The cache may have what was there before an engine wrote; a file system may refuse.
    ::fcntl(disk.get(), F_SETFL, O_DIRECT);
    std::vector<std::uint64_t> sizes = {static_cast<std::uint64_t>(size)};
    if (const auto known = minor ? load_last_known(*minor).value_or(std::nullopt) : std::nullopt) {
        sizes.push_back(known->size);
    }
    aligned_buffer block(format::block_bytes);
    for (const std::uint64_t each : sizes) {
        const auto at = format::superblock_offset(call.where, each);
        if (!at || ::pread(disk.get(), block.all().data(), block.size(), static_cast<off_t>(*at)) !=
                       format::block_bytes) {
            return {};
        }
        const auto found = format::decode_superblock_v09(block.all());
        if (found.magic == format::magic_v09) {
            return format::record_of_peer(found);
        }
        if (found.magic == format::magic_v08 || found.magic == format::magic_v84_unclean) {
            return {};
        }
    }
    return {};
}

} // namespace lockstep::drbdmeta
