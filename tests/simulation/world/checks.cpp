#include "checks.hpp"

#include <algorithm>
#include <array>
#include <cstring>

#include <fmt/format.h>

namespace lockstep::simulation {
namespace {

constexpr std::uint64_t block_sectors = format::block_bytes / sector_bytes;
using block = std::array<std::byte, format::block_bytes>;

block content(world& in, unsigned id, volume_number volume, std::uint64_t first) {
    block bytes;
    in.nodes[id]->data_disk(volume).read_now(first * sector_bytes, bytes);
    return bytes;
}

// The first sector of each block that was ever written.
std::vector<std::uint64_t> touched_blocks(const model& known) {
    std::vector<std::uint64_t> blocks;
    for (const std::uint64_t each : known.touched()) {
        if (const std::uint64_t first = each - each % block_sectors;
            blocks.empty() || blocks.back() != first) {
            blocks.push_back(first);
        }
    }
    return blocks;
}

// Calls `use` for each running node and each of its running peers.
void each_connection(world& in, const auto& use) {
    for (unsigned id = 0; id < in.size(); ++id) {
        for (unsigned other = 0; other < in.size() && in.nodes[id]->alive(); ++other) {
            if (other != id && in.nodes[other]->alive() && in.find_peer(id, other)) {
                use(id, other);
            }
        }
    }
}

// A Primary without quorum keeps what it has for its users, and so do the nodes that follow it.
bool follows_frozen_primary(world& in, unsigned id, volume_number volume) {
    return std::ranges::any_of(in.nodes, [&](const auto& each) {
        const unsigned primary = each->side();
        return in.is_primary(primary) && !each->status().volumes[volume].has_quorum &&
               (primary == id ||
                in.link_state(id, primary, volume) >= state::connection::connected);
    });
}

void compare_disks(world& in, unsigned one, unsigned other, volume_number volume) {
    for (const std::uint64_t first : touched_blocks(in.models[volume])) {
        const block here = content(in, one, volume, first);
        const block there = content(in, other, volume, first);
        for (std::uint64_t at = 0; at < block_sectors; ++at) {
            const std::byte* const ours = here.data() + at * sector_bytes;
            const std::byte* const theirs = there.data() + at * sector_bytes;
            if (std::memcmp(ours, theirs, sector_bytes) != 0) {
                in.fail_with(
                    fmt::format("volume {} sector {}: the replicas differ (writes {} and {} on "
                                "nodes {} and {})",
                                volume, first + at, model::identify(first + at, ours).value_or(0),
                                model::identify(first + at, theirs).value_or(0), one, other));
                return;
            }
        }
    }
}

// The lowest bit of a UUID says whether the node is Primary.
std::uint64_t stored_generation(world& in, unsigned id, volume_number volume) {
    return read_superblock(in.nodes[id]->metadata_at(volume)).uuids.current & ~std::uint64_t{1};
}

void check_metadata(world& in, unsigned id, unsigned other, volume_number volume) {
    const std::uint64_t marked =
        in.nodes[id]->status().volumes[volume].at[in.find_peer(id, other).value()].out_of_sync_kib;
    // The in-kernel DRBD leaves marks between two disks of one generation: after a growth, or after
    // a command that was broken off.
    if (marked != 0 && in.between(id, other).dialect.marked) {
        in.fail_with(fmt::format("node {}: {} KiB out of sync though all is UpToDate", id, marked));
    }
    if (id > other || !in.has_disk(id) || !in.has_disk(other)) {
        return;
    }
    const std::uint64_t ours = stored_generation(in, id, volume);
    if (const std::uint64_t theirs = stored_generation(in, other, volume); ours != theirs) {
        in.fail_with(fmt::format("volume {}: in sync, and of the generations {:016X} and {:016X}",
                                 volume, ours, theirs));
    }
}

void settle_model(world& in, unsigned id, volume_number volume) {
    model& known = in.models[volume];
    for (const std::uint64_t first : touched_blocks(known)) {
        if (const auto wrong = known.settle(first, content(in, id, volume, first));
            !wrong.empty()) {
            in.fail_with(fmt::format("volume {}: {}", volume, wrong));
        }
    }
    known.settled_all();
}

} // namespace

std::string missing_on(world& in, unsigned id, volume_number volume) {
    model& known = in.models[volume];
    const model::moment now = known.now();
    for (const std::uint64_t at : known.touched()) {
        sector found;
        in.nodes[id]->data_disk(volume).read_now(at * sector_bytes, found);
        if (std::string wrong = known.check(at, found, now); !wrong.empty()) {
            return wrong;
        }
    }
    return {};
}

static void compare_disks_if(world& in, const auto& must_be_equal) {
    each_connection(in, [&](unsigned id, unsigned other) {
        for (volume_number volume = 0; volume < in.volumes() && id < other; ++volume) {
            if (must_be_equal(id, other, volume)) {
                compare_disks(in, id, other, volume);
            }
        }
    });
}

void compare_good_disks(world& in) {
    compare_disks_if(in, [&in](unsigned id, unsigned other, volume_number volume) {
        const state::volume_state now = in.peer(id, other).state_of(volume);
        return now.disk == state::disk::up_to_date && now.peer_disk == now.disk &&
               !follows_frozen_primary(in, id, volume) &&
               !follows_frozen_primary(in, other, volume);
    });
}

void check_converged(world& in) {
    const auto running = std::ranges::find_if(in.nodes, &node::alive);
    LOCKSTEP_CHECK(running != in.nodes.end());
    for (volume_number volume = 0; volume < in.volumes(); ++volume) {
        for (auto& each : in.nodes) {
            each->data_disk(volume).write_back();
            each->metadata_disk(volume).write_back();
        }
        each_connection(
            in, [&](unsigned id, unsigned other) { check_metadata(in, id, other, volume); });
    }
    compare_disks_if(in, [&in](unsigned id, unsigned other, volume_number) {
        return in.has_disk(id) && in.has_disk(other);
    });
    for (volume_number volume = 0; volume < in.volumes(); ++volume) {
        settle_model(in, (*running)->side(), volume);
    }
}

void check_waits_have_reasons(world& in) {
    for (const auto& each : in.nodes) {
        if (each->alive() && each->requests_open() != 0 && !each->state().suspended() &&
            std::ranges::all_of(each->status().volumes,
                                [](const auto& volume) { return volume.waiting_for.empty(); })) {
            in.fail_with(fmt::format("node {}: {} requests wait without a reason", each->side(),
                                     each->requests_open()));
        }
    }
}

} // namespace lockstep::simulation
