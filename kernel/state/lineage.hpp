// Which of the disks of a mesh has the newer data.
//
// A generation that a quorum stands behind is *counted*: its upper 40 bits are those of its parent
// plus one. Of two such the greater one has all that was ever acknowledged, even if neither
// descends from the other (kernel/replica/mesh/native/leader.hpp says why). Every other
// generation is random, and so is near no other: then only descent counts, and two branches are a
// split brain.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "kernel/state/generation.hpp"

namespace lockstep::state {

// The current generation, then those before it, the youngest first; without the bit of the role.
using lineage = std::array<std::uint64_t, 33>;
inline constexpr lineage blank_lineage{uuid_just_created};

lineage continued(const lineage& before, std::uint64_t next);
// From a superblock, whose history may have been written without its current generation.
lineage stored_lineage(std::uint64_t current, std::span<const std::uint64_t> past);
bool is_in(const lineage& line, std::uint64_t uuid);
// Whether `later` is in it, and `earlier` behind that or forgotten.
bool comes_after(const lineage& line, std::uint64_t later, std::uint64_t earlier);

std::uint64_t counted_after(std::uint64_t current, std::uint32_t node_id, std::uint64_t random);

struct ancestry {
    const lineage& line;
    // By node: the last generation that it is known to have had. These outlast the history.
    std::span<const std::uint64_t> bases;
};

bool remembers(const ancestry& who, std::uint64_t uuid);
// With those of them at its end that it lacks, as far as there is room.
lineage remembering(lineage line, std::span<const std::uint64_t> ancestors);
// With that one right behind the current generation, unless it has it.
lineage with_parent(const lineage& line, std::uint64_t parent);

enum class kinship : std::uint8_t { same, older, newer, diverged, unrelated };
// What `one` is to `other`.
kinship kinship_of(const ancestry& one, const ancestry& other);
// A disk has `current`, and is known to have had `base` after that: it was restored from a copy,
// and no bitmap says what it lacks.
bool was_rolled_back(std::uint64_t current, std::uint64_t base, const lineage& known);

// A position tells the contents of one generation apart: it grows with each sector that is written.
// Disks with the same generation and position are equal. One that was cut off in the middle of
// writes gets a random position below `position_origin`, and so is behind all that know theirs.
inline constexpr std::uint64_t position_unset = 0;     // on disk: last used in a pair, or by DRBD
inline constexpr std::uint64_t position_in_motion = 1; // on disk, while it is written to
inline constexpr std::uint64_t position_trailing = 2;  // the same, under protocol A or B
inline constexpr std::uint64_t position_mixed = 3;     // on disk: last used in a mesh with DRBD 9
inline constexpr std::uint64_t position_origin = std::uint64_t{1} << 62U;

// A disk that the Primary did not wait for may lack what was flushed on the others. When it is cut
// off it falls behind all of those, even if they have crashed; among its like the order stays.
std::uint64_t as_trailing(std::uint64_t position);
bool is_trailing(std::uint64_t position);
// For a restored disk: equal to no other position, and almost surely below all random ranks.
std::uint64_t lowest_position(std::uint64_t random);

// What a disk with position_unset says instead.
struct pair_traces {
    bool went_on = false;    // it has a bitmap identifier for a peer
    bool may_differ = false; // it has marks for one, or has crashed
    bool has_crashed = false;
};
std::uint64_t position_at_attach(std::uint64_t stored, pair_traces traces, std::uint64_t random);

} // namespace lockstep::state
