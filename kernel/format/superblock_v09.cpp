#include "kernel/format/superblock_v09.hpp"

#include "kernel/base/check.hpp"

namespace lockstep::format {

constexpr std::size_t device_block_at = v09_record_at(0) + 24;
constexpr std::size_t old_unbroken_sync_at = 4080;

void encode(const superblock_v09& value, byte_span block) {
    LOCKSTEP_CHECK(block.size() == block_bytes);
    byte_writer out(block);
    out.put(value.la_size_sectors);
    out.put(value.uuids.current);
    out.put(value.members);
    out.put_zeros(8);
    out.put(value.voters);
    out.put(value.position);
    out.put(value.device_uuid);
    out.put(value.flags);
    out.put(value.magic);
    out.put(value.md_size_sectors);
    out.put(static_cast<std::uint32_t>(value.al_offset_sectors));
    out.put(value.al_nr_extents);
    out.put(static_cast<std::uint32_t>(value.bm_offset_sectors));
    out.put(value.bytes_per_bit);
    out.put(value.peer_max_bio_size);
    out.put(value.bitmaps);
    out.put(static_cast<std::uint32_t>(value.node_id));
    out.put(value.al_stripes);
    out.put(value.al_stripe_size_blocks);
    out.put(value.unbroken_sync);
    for (const peer_record& peer : value.peers) {
        out.put(peer.bitmap_uuid);
        out.put(peer.bitmap_dagtag);
        out.put(peer.flags);
        out.put(static_cast<std::uint32_t>(peer.bitmap_index));
        out.put_zeros(8);
    }
    for (const std::uint64_t uuid : value.past) {
        out.put(uuid);
    }
    LOCKSTEP_CHECK(out.written() == superblock_v09_used_bytes);
    out.put_zeros(block_bytes - superblock_v09_used_bytes);
    store_big(block.data() + device_block_at, value.device_block);
    LOCKSTEP_CHECK(decode_superblock_v09(block) == value);
}

superblock_v09 decode_superblock_v09(const_byte_span block) {
    LOCKSTEP_CHECK(block.size() >= superblock_v09_used_bytes);
    byte_reader in(block.first(superblock_v09_used_bytes));
    superblock_v09 value;
    value.la_size_sectors = in.take<std::uint64_t>();
    value.uuids.current = in.take<std::uint64_t>();
    value.members = in.take<std::uint64_t>();
    in.take_bytes(8);
    value.voters = in.take<std::uint64_t>();
    value.position = in.take<std::uint64_t>();
    value.device_uuid = in.take<std::uint64_t>();
    value.flags = in.take<std::uint32_t>();
    value.magic = in.take<std::uint32_t>();
    value.md_size_sectors = in.take<std::uint32_t>();
    value.al_offset_sectors = static_cast<std::int32_t>(in.take<std::uint32_t>());
    value.al_nr_extents = in.take<std::uint32_t>();
    value.bm_offset_sectors = static_cast<std::int32_t>(in.take<std::uint32_t>());
    value.bytes_per_bit = in.take<std::uint32_t>();
    value.peer_max_bio_size = in.take<std::uint32_t>();
    value.bitmaps = in.take<std::uint32_t>();
    value.node_id = static_cast<std::int32_t>(in.take<std::uint32_t>());
    value.al_stripes = in.take<std::uint32_t>();
    value.al_stripe_size_blocks = in.take<std::uint32_t>();
    value.unbroken_sync = in.take<std::uint64_t>();
    for (peer_record& peer : value.peers) {
        peer.bitmap_uuid = in.take<std::uint64_t>();
        peer.bitmap_dagtag = in.take<std::uint64_t>();
        peer.flags = in.take<std::uint32_t>();
        peer.bitmap_index = static_cast<std::int32_t>(in.take<std::uint32_t>());
        in.take_bytes(8);
    }
    for (std::uint64_t& uuid : value.past) {
        uuid = in.take<std::uint64_t>();
    }
    LOCKSTEP_CHECK(in.ok() && in.remaining() == 0);
    value.device_block = load_big<std::uint64_t>(block.data() + device_block_at);
    // Each version writes zero into the place of the other.
    if (block.size() >= block_bytes && value.unbroken_sync == 0 && value.device_block == 0) {
        byte_reader old(block.subspan(old_unbroken_sync_at));
        value.unbroken_sync = old.take<std::uint64_t>();
        value.device_block = old.take<std::uint64_t>();
    }
    return value;
}

superblock_v09 new_superblock_v09(const geometry& layout) {
    superblock_v09 value;
    static_cast<superblock&>(value) = new_superblock(layout);
    value.magic = magic_v09;
    value.bitmaps = layout.peers;
    return value;
}

} // namespace lockstep::format
