// The superblock of a disk that has one peer, whichever version it is of: seen and changed as that
// of v08, and stored as what it was.
//
//   v08                                  v09
//   bitmap identifier                    in the peer's record
//   connected, peer outdated, full sync  in the peer's record
//   two older generations                the youngest two of 32
//   Primary                              Primary and crashed Primary: the first alone a Secondary
//                                        has there whose peer is Primary
//
// A peer whose number nobody has said is what v09 calls a node that was never seen: it has the
// first bitmap, and the records of all numbers are its own. DRBD 9 gives just that to whom it
// meets.
#pragma once

#include <array>
#include <optional>
#include <span>

#include "kernel/format/checkpoint_block.hpp"
#include "kernel/format/superblock_v09.hpp"

namespace lockstep::format {

// As far as the configuration has them; each at most peers_max.
struct node_ids {
    std::optional<std::uint32_t> own;
    std::optional<std::uint32_t> peer;
    bool has_several = false; // peers: `peer` says nothing then
};

// The record that says how the one peer stands.
std::uint32_t record_of_peer(const superblock_v09& value);
// By the table above. DRBD 9 learns from the disk whether the peer has to be fenced.
void put_pair(superblock_v09& stored, const superblock& value, bool with_fencing);

class pair_superblock {
public:
    pair_superblock() = default; // of v08

    // Of a whole block. What is not v09 is taken for v08, and left to check_attach(). Errors: 119,
    // also for the disk of another node, of another peer, or of several.
    static result<pair_superblock> decode(const_byte_span block, node_ids configured = {});

    const superblock& found() const { return found_; }
    bool is_v09() const { return v09_.has_value(); }
    std::uint32_t bitmaps() const { return v09_ ? v09_->bitmaps : 1; }
    std::uint32_t bitmap_index() const; // the peer's
    // The peer had to be fenced, and is not configured yet to say whether that is still so.
    bool remembers_fencing() const { return remembers_fencing_; }

    // With several peers the caller keeps history, records and position itself. Of the view of v08
    // what is about this node still counts, and "full sync" stands for all peers.
    void open_to_several(const superblock& value, node_ids configured);
    superblock_v09& records() { return *v09_; }

    // The two of v08 have become these: v09 keeps those that they push out.
    void remember(const std::array<std::uint64_t, 2>& youngest);
    // v08 says whether the peer is connected, v09 also whether it ever was.
    void remember_peer(const superblock& value);
    // The youngest first; nothing of v08.
    std::span<const std::uint64_t> past() const;

    // Sets the times of the bitmaps that have got a UUID since the last call, and clears those of
    // the bitmaps that have none.
    void update_bitmap_times(const superblock& value, std::uint64_t unix_time,
                             checkpoint_block& into);

    // Fills a block of 4096 bytes with what was found, changed to `value`; no allocation.
    void encode(const superblock& value, bool with_fencing, byte_span block) const;
    // A disk writes no more than a logical block whole, so v09 is stored in parts, from its end.
    // The history comes before the peer's record, which may give up a generation to it. The magic
    // and the current generation come last: they make the rest true.
    // Says where the part begins that ends at the byte `end`.
    std::uint32_t part_before(std::uint32_t end, std::uint32_t logical_block_bytes) const;

private:
    std::uint32_t bitmaps_with_uuid(const superblock& value) const;

    std::uint32_t timed_bitmaps_ = 0; // a mask of indices
    superblock found_;
    std::optional<superblock_v09> v09_;
    bool remembers_fencing_ = false;
    bool has_several_ = false;
};

} // namespace lockstep::format
