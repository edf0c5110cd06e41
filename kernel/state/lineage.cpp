#include "kernel/state/lineage.hpp"

#include <algorithm>

namespace lockstep::state {

namespace {

constexpr unsigned random_bits = 19;
constexpr unsigned count_shift = random_bits + 5; // the id of its maker lies between
// Two random ones are as near once in eight million times.
constexpr std::uint64_t counted_distance_max = std::uint64_t{1} << (count_shift + 16);

// Positions below the origin, from the lowest: trailing and crashed; trailing; crashed.
constexpr std::uint64_t first_trailing = position_origin / 4;
constexpr std::uint64_t first_crashed = position_origin / 2;

bool is_blank(std::uint64_t uuid) {
    return uuid == 0 || uuid == uuid_just_created;
}

bool counts_above(std::uint64_t one, std::uint64_t other) {
    return one != other && one - other < counted_distance_max;
}

} // namespace

lineage continued(const lineage& before, std::uint64_t next) {
    lineage after{identity(next)};
    if (!is_blank(before[0])) {
        std::copy(before.begin(), before.end() - 1, after.begin() + 1);
    }
    return after;
}

lineage stored_lineage(std::uint64_t current, std::span<const std::uint64_t> past) {
    if (is_blank(identity(current))) {
        return blank_lineage;
    }
    lineage line{identity(current)};
    std::size_t used = 1;
    for (const std::uint64_t each : past) {
        if (identity(each) == line[0]) {
            line = {line[0]};
            used = 1;
        } else if (!is_blank(identity(each)) && used < line.size()) {
            line.at(used++) = identity(each);
        }
    }
    return line;
}

bool is_in(const lineage& line, std::uint64_t uuid) {
    return !is_blank(uuid) && std::ranges::count(line, uuid) != 0;
}

bool comes_after(const lineage& line, std::uint64_t later, std::uint64_t earlier) {
    return !is_blank(later) && std::ranges::find(line, later) < std::ranges::find(line, earlier);
}

std::uint64_t counted_after(std::uint64_t current, std::uint32_t node_id, std::uint64_t random) {
    const std::uint64_t count = (current >> count_shift) + 1;
    return identity(count << count_shift | std::uint64_t{node_id} << random_bits |
                    random >> (64 - random_bits));
}

bool remembers(const ancestry& who, std::uint64_t uuid) {
    return !is_blank(uuid) && (is_in(who.line, uuid) || std::ranges::count(who.bases, uuid) != 0);
}

lineage remembering(lineage line, std::span<const std::uint64_t> ancestors) {
    auto* free = std::ranges::find(line, 0);
    for (const std::uint64_t each : ancestors) {
        if (free != line.end() && !is_blank(line[0]) && !is_blank(identity(each)) &&
            !is_in(line, identity(each))) {
            *free++ = identity(each);
        }
    }
    return line;
}

lineage with_parent(const lineage& line, std::uint64_t parent) {
    return is_in(line, identity(parent))
               ? line
               : remembering(remembering({line[0]}, std::array{parent}), line);
}

kinship kinship_of(const ancestry& one, const ancestry& other) {
    const std::uint64_t own = one.line[0];
    const std::uint64_t theirs = other.line[0];
    if (own == theirs) {
        return kinship::same;
    }
    if (is_blank(own) || is_blank(theirs)) {
        return is_blank(own) ? kinship::older : kinship::newer;
    }
    if (remembers(one, theirs) != remembers(other, own)) {
        return remembers(one, theirs) ? kinship::newer : kinship::older;
    }
    if (counts_above(own, theirs) || counts_above(theirs, own)) {
        return counts_above(own, theirs) ? kinship::newer : kinship::older;
    }
    const auto is_shared = [&other](std::uint64_t uuid) { return remembers(other, uuid); };
    return std::ranges::any_of(one.line, is_shared) || std::ranges::any_of(one.bases, is_shared)
               ? kinship::diverged
               : kinship::unrelated;
}

bool was_rolled_back(std::uint64_t current, std::uint64_t base, const lineage& known) {
    return counts_above(base, current) ||
           (is_in(known, current) && comes_after(known, base, current));
}

std::uint64_t as_trailing(std::uint64_t position) {
    return position < position_origin ? position : first_trailing + position % first_trailing;
}

std::uint64_t lowest_position(std::uint64_t random) {
    return position_mixed + 1 + (random >> 32U);
}

bool is_trailing(std::uint64_t position) {
    return position < first_crashed;
}

std::uint64_t position_at_attach(std::uint64_t stored, pair_traces traces, std::uint64_t random) {
    const std::uint64_t unique = first_crashed + (random >> 3U);
    if (stored == position_trailing) {
        return position_mixed + 1 + (random >> 5U);
    }
    if (stored == position_mixed) {
        return traces.has_crashed ? unique : position_origin;
    }
    if (stored != position_unset) {
        return stored == position_in_motion ? unique : stored;
    }
    if (traces.went_on) {
        return position_origin + unique;
    }
    return traces.may_differ ? unique : position_origin;
}

} // namespace lockstep::state
