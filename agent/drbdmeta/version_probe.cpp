#include "agent/drbdmeta/version_probe.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "agent/drbdmeta/last_known.hpp"
#include "agent/drbdmeta/md_device.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/format/pair_superblock.hpp"

namespace lockstep::drbdmeta {

namespace {

std::uint64_t bytes_of_disk(const std::string& path) {
    const owned_fd disk(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
    return static_cast<std::uint64_t>(std::max<off_t>(::lseek(disk.get(), 0, SEEK_END), 0));
}

// The block of a superblock of any version, at its place on a disk of that size.
std::optional<aligned_buffer> block_on(const std::string& path, format::placement where,
                                       std::uint64_t bytes) {
    const owned_fd disk(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
    // The cache may have what was there before an engine wrote; a file system may refuse.
    ::fcntl(disk.get(), F_SETFL, O_DIRECT);
    aligned_buffer block(format::block_bytes);
    const auto at = format::superblock_offset(where, bytes);
    if (!at || ::pread(disk.get(), block.all().data(), block.size(), static_cast<off_t>(*at)) !=
                   format::block_bytes) {
        return {};
    }
    const auto found = format::decode_superblock_v09(block.all());
    const bool has_magic = found.magic == format::magic_v09 || found.magic == format::magic_v08 ||
                           found.magic == format::magic_v84_unclean;
    return has_magic ? std::optional(std::move(block)) : std::nullopt;
}

// By default for the disk's own size.
std::optional<format::superblock_v09> superblock_on(const std::string& path,
                                                    format::placement where,
                                                    std::optional<std::uint64_t> bytes = {}) {
    auto block = block_on(path, where, bytes ? *bytes : bytes_of_disk(path));
    return block ? std::optional(format::decode_superblock_v09(block->all())) : std::nullopt;
}

} // namespace

std::optional<std::uint32_t> peer_if_v09(const invocation& call, std::optional<unsigned> minor) {
    auto found = superblock_on(call.device, call.where);
    if (const auto known =
            minor && !found ? load_last_known(*minor).value_or(std::nullopt) : std::nullopt) {
        found = superblock_on(call.device, call.where, known->size);
    }
    if (!found || found->magic != format::magic_v09) {
        return {};
    }
    return format::record_of_peer(*found);
}

bool has_internal_metadata(const std::string& disk) {
    return superblock_on(disk, {format::placement_kind::internal, 0}).has_value();
}

std::optional<metadata_summary> summary_of(const std::string& disk, const std::string& meta_disk,
                                           format::placement where, std::optional<unsigned> minor) {
    std::uint64_t meta_bytes = bytes_of_disk(meta_disk);
    auto block = block_on(meta_disk, where, meta_bytes);
    if (const auto known =
            minor && !block ? load_last_known(*minor).value_or(std::nullopt) : std::nullopt) {
        meta_bytes = known->size;
        block = block_on(meta_disk, where, meta_bytes);
    }
    if (!block) {
        return std::nullopt;
    }
    const auto summary = [&](const auto& found, std::uint32_t peers) {
        return metadata_summary{
            found.magic == format::magic_v09, found.la_size_sectors,
            format::check_layout(found, where, meta_bytes, bytes_of_disk(disk))
                .map([](const format::geometry& it) { return it.data_sectors_max; }),
            peers, found.device_uuid};
    };
    const auto as_v09 = format::decode_superblock_v09(block->all());
    return as_v09.magic == format::magic_v09 ? summary(as_v09, as_v09.bitmaps)
                                             : summary(format::decode_superblock(block->all()), 1);
}

} // namespace lockstep::drbdmeta
