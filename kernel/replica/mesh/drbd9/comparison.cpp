#include "kernel/replica/mesh/drbd9/comparison.hpp"

#include <algorithm>

#include "kernel/replica/mesh/common/split_brain.hpp"
#include "kernel/replica/mesh/drbd9/resyncs.hpp"
#include "kernel/state/presentation.hpp"

namespace lockstep::replica::mesh::drbd9 {

namespace {

using obstacle = plan::obstacle;

sync_role source_if(bool holds) {
    return holds ? sync_role::source : sync_role::target;
}

plan waits(std::string_view why, sync_role sync = sync_role::none) {
    return {sync, obstacle::waits, why};
}

bool quorum_is_exclusive(const volume& target) {
    return state::is_exclusive(count_votes(target, own_bit(target), 0),
                               target.owner->resource_options.quorum);
}

bool calls_equal(const peer_volume& speaker, const peer_volume& other) {
    const wire::uuids110& said = *facts_of(speaker).uuids;
    return (said.records & bit_of(other)) != 0 && said.bitmaps.at(other.peer.node_ids->peer) == 0;
}

// A resync marks what it changes for all others, though these may have it from the same source.
bool is_even_by_third(const peer_volume& there) {
    return any_neighbour(there.own, [&there](const peer_volume& third, const report&) {
        return facts_of(third).is_even && calls_equal(third, there) && calls_equal(there, third);
    });
}

bool peer_equals_lower_node(const peer_volume& there) {
    return std::ranges::any_of(there.own.at, [&there](const peer_volume* third) {
        return third != &there && third->peer.is_configured &&
               bit_of(*third) < own_bit(there.own) && calls_equal(there, *third);
    });
}

bool has_even_neighbour(const volume& target) {
    return any_neighbour(
        target, [](const peer_volume& there, const report&) { return facts_of(there).is_even; });
}

// Who has been restarted may have lost its cache; a Primary that has not has the most.
bool has_better_claim(const peer_volume& there) {
    const bool has_stayed = has_kept_cache(there);
    if (has_stayed == there.own.crashed_primary) {
        return !has_stayed;
    }
    // A node between two disks that cannot reach each other would be resynced by both in turn.
    if (is_lockstep(there) && peer_equals_lower_node(there)) {
        return false;
    }
    // Both disks have all completed writes. The target is Inconsistent for a while, so a node that
    // has stayed up must not come to depend on one that has just restarted.
    if (has_stayed && is_lockstep(there)) {
        return state_of(there.own).was_in_sync || has_even_neighbour(there.own);
    }
    return !says(there, uuid_flag::lost_quorum) && there.bits().weight() != 0;
}

plan within_generation(const peer_volume& there, const report& said) {
    const volume& target = there.own;
    const machinery& all = *target.owner;
    // It writes on while the two connect.
    if (is_primary(all) || primaries_there(there) == bit_of(there)) {
        return {source_if(is_primary(all))};
    }
    if (worth(target.state.disk) != worth(disk_of(said))) {
        return {source_if(target.state.disk > disk_of(said))};
    }
    const bool insists =
        says(there, uuid_flag::crashed_primary | uuid_flag::lost_quorum | uuid_flag::sync_target);
    const bool have_marks = there.bits().weight() != 0 || facts_of(there).uuids->bits_set != 0;
    const bool are_even = is_good(target) && (primaries_here(all) != 0 || is_even_by_third(there));
    return {!insists && (!have_marks || are_even) ? sync_role::none
                                                  : source_if(has_better_claim(there))};
}

// No write has completed in an unconfirmed generation, so its disk counts as one of the parent.
sync_role by_unconfirmed_generation(const peer_volume& there, const report& said) {
    const volume_state& own = state_of(there.own);
    const bool yields_here = own.unconfirmed_generation == own.lineage[0] && is_good(said) &&
                             state::remembers({said.lineage, said.bases}, own.lineage[1]);
    const bool yields_there = says(there, uuid_flag::idle) && is_good(there.own) &&
                              state::remembers({own.lineage, own.bases}, said.lineage[1]);
    if (!is_lockstep(there) || (!yields_here && !yields_there)) {
        return sync_role::none;
    }
    return source_if(yields_here && yields_there ? has_better_claim(there) : yields_there);
}

// A generation that a dying Primary has told only some nodes of looks the same.
plan after_split(const peer_volume& there, const report& said) {
    const volume& target = there.own;
    const bool discards = there.peer.handshake.discard_my_data();
    if (discards != says(there, uuid_flag::discard_my_data)) {
        return {source_if(!discards)};
    }
    const bool counts_here = state_of(target).has_quorum && is_good(target);
    const bool counts_there = facts_of(there).has_quorum && is_good(said);
    if (quorum_is_exclusive(target)) {
        // After an even split neither side can gain quorum. A disk without changes loses nothing.
        const bool has_changes = there.bits().weight() != 0;
        if (!counts_here && !counts_there && is_lockstep(there) && is_good(target) &&
            is_good(said) && has_changes != (said.marked != 0)) {
            return {source_if(has_changes)};
        }
        if (const sync_role found = by_unconfirmed_generation(there, said);
            !counts_here && !counts_there && found != sync_role::none) {
            return {found};
        }
        return counts_here != counts_there
                   ? plan{source_if(counts_here)}
                   : waits("their data have diverged, and no quorum decides. Start the other "
                           "hosts; or where changes are to be lost: drbdadm disconnect; drbdadm "
                           "connect --discard-my-data");
    }
    if (!target.has_disk(disk::outdated) || !is_complete(said)) {
        return {source_if(target.has_disk(disk::outdated))};
    }
    // The split brain is resolved already, and its resync has not changed the disk yet.
    if (is_target(target) || (primaries_here(*target.owner) & primaries_there(there)) != 0) {
        return waits("another resync has to end first");
    }
    const mesh::victim chosen = victim_by_policy(there, said, primaries_there(there) != 0);
    return chosen == mesh::victim::nobody ? plan{sync_role::none, obstacle::split_brain}
                                          : plan{source_if(chosen == mesh::victim::peer)};
}

plan by_generations(const peer_volume& there, const report& said) {
    const volume& target = there.own;
    const kinship found = kinship_of(state_of(target), said);
    if (found == kinship::unrelated && target.has_disk(disk::outdated) && is_complete(said)) {
        return {sync_role::none, obstacle::refused, unrelated_data};
    }
    if (found == kinship::diverged || found == kinship::unrelated) {
        return after_split(there, said);
    }

    if (found != kinship::same) {
        return {source_if(found == kinship::newer)};
    }
    return is_blank(said.lineage) ? plan{} : within_generation(there, said);
}

std::string_view obstacle_there(const peer_volume& there, const report& said, sync_role own) {
    const node_mask theirs = primaries_there(there);
    const bool is_busy = says(there, uuid_flag::sync_target);
    switch (own) {
    case sync_role::none:
        return theirs == primaries_here(there.peer.all) || is_blank(said.lineage)
                   ? ""
                   : "only one of the two is connected to the Primary";
    case sync_role::source:
        if (theirs == bit_of(there)) {
            return "the peer is Primary, and has older data. There: drbdadm secondary --force";
        }
        return theirs == 0 && (!is_busy || is_primary(there.peer.all))
                   ? ""
                   : "the peer is synced by another node first";
    case sync_role::target:
        if (!is_good(said) || is_busy) {
            return "the peer has to be synced first";
        }
        return (theirs & ~bit_of(there)) == 0 ? "" : "this node is synced by the Primary first";
    }
    return {};
}

// It sends no write again that a peer has missed, unless it is DRBD 9 and was frozen.
plan with_one_disk(const peer_volume& there, const report& said) {
    const volume& target = there.own;
    const bool is_current = !is_lockstep(there) && is_good(target) && !target.crashed_primary &&
                            said.lineage[0] == state_of(target).lineage[0];
    const bool leans_on_us = target.has_disk() && primaries_there(there) == bit_of(there);
    return (leans_on_us && !is_current) || (has_disk(said) && is_primary(*target.owner))
               ? waits("the Primary has no disk to sync from. Promote a host that has one")
               : plan{};
}

std::optional<plan> by_sizes(const peer_volume& there, const report& said) {
    const volume& target = there.own;
    const std::uint64_t wanted = common_size(target, said);
    const bool fits_here =
        wanted == target.size_sectors ||
        (is_blank(state_of(target).lineage) && wanted <= state_of(target).capacity_sectors);
    const bool fits_there =
        wanted == said.size_sectors || (is_blank(said.lineage) && wanted <= said.capacity_sectors);
    if (!fits_here || !fits_there) {
        return plan{sync_role::none, obstacle::refused,
                    "the volume has another size there. Where the data are to be overwritten: "
                    "drbdadm down, enlarge the disk if it is smaller, create-md, up; on the "
                    "others: drbdadm connect."};
    }
    return wanted == target.size_sectors && target.move == nullptr
               ? std::nullopt
               : std::optional(waits("the volume takes the size of the peer's"));
}

// All but the comparison of two disks.
std::optional<plan> before_generations(const peer_volume& there, const report& said) {
    if (has_disk(said) && there.is_client) {
        return plan{sync_role::none, obstacle::refused, client_has_disk};
    }
    if (there.own.attaching != nullptr ||
        (!there.connected() && facts_of(there).state->disk == disk::negotiating)) {
        return waits("a disk is being attached");
    }
    return there.own.has_disk() && has_disk(said) ? by_sizes(there, said)
                                                  : with_one_disk(there, said);
}

// No failover waits for that.
bool awaits_resync_from_third(const peer_volume& there) {
    const machinery& all = there.peer.all;
    return !is_primary(all) && role_of(all).candidacy() == nullptr && !there.connected() &&
           std::ranges::any_of(all.peers, [&](const peer* each) {
               return each != &there.peer &&
                      all.now() < state_of(*each).reconnect.awaits_resync_until;
           });
}

plan unless_held_here(const peer_volume& there, const plan& made) {
    const std::string_view why = local_obstacle(there, made.sync);
    return made.held != obstacle::none || why.empty() ? made : waits(why, made.sync);
}

} // namespace

report report_of(const peer_volume& there) {
    const peer_volume_facts& known = facts_of(there);
    report said;
    said.bases = state::known_bases(known.uuids->bitmaps);
    said.lineage =
        state::remembering(state::stored_lineage(known.uuids->current, {}), known.uuids->history);
    const disk shown =
        known.state->disk == disk::negotiating ? disk::inconsistent : known.state->disk;
    said.disk = static_cast<std::uint8_t>(shown == disk::unknown ? disk::diskless : shown);
    said.capacity_sectors = known.sizes->user != 0 ? known.sizes->user : known.sizes->disk;
    said.size_sectors = known.sizes->current != 0 ? known.sizes->current : said.capacity_sectors;
    said.block_bytes = known.sizes->limits.logical_block == 4096 ? 4096 : 512;
    said.marked = known.uuids->bits_set != 0 ? own_bit(there.own) : 0;
    said.is_witness = there.is_client;
    return said;
}

footing footing_of(const volume& target) {
    return {state_of(target).lineage[0], worth(target.state.disk), primaries_here(*target.owner),
            target.has_disk() ? target.size_sectors : 0};
}

std::uint64_t common_size(const volume& target, const report& said) {
    if (!is_blank(state_of(target).lineage)) {
        return target.size_sectors;
    }
    return is_blank(said.lineage) ? std::min(target.size_sectors, said.size_sectors)
                                  : said.size_sectors;
}

std::string_view local_obstacle(const peer_volume& there, sync_role own) {
    const volume& target = there.own;
    const machinery& all = *target.owner;
    const node_mask ours = primaries_here(all);
    if (is_superseded(all)) {
        return "this Primary has older data";
    }
    if (ours != 0 && primaries_there(there) != 0 && ours != primaries_there(there)) {
        return "there are two Primaries. Demote one: drbdadm secondary";
    }
    if (own == sync_role::none) {
        return {};
    }
    if ((ours & ~(own_bit(target) | bit_of(there))) != 0) {
        return "the Primary has to sync one of them first";
    }
    if (own == sync_role::source) {

        return is_good(target) && !awaits_resync_from_third(there)
                   ? ""
                   : "this node has to be synced first";
    }

    if (is_primary(all)) {
        return "the peer has newer data than this Primary";
    }
    // A Primary takes it over, and may have no quorum until then.
    const bool takes_over = !there.connected() && primaries_there(there) == bit_of(there);
    return is_syncing(target) && !takes_over ? "another resync has to end first" : "";
}

plan make_plan(const peer_volume& there) {
    const report said = report_of(there);
    if (const auto found = before_generations(there, said)) {
        return unless_held_here(there, *found);
    }
    // Its disk was away, and ours has had all writes meanwhile.
    if (there.connected() && facts_of(there).state->disk == disk::negotiating) {
        const bool is_stranger = kinship_of(state_of(there.own), said) == kinship::unrelated;
        return is_stranger ? plan{sync_role::none, obstacle::refused, unrelated_data}
                           : unless_held_here(there, {sync_role::source});
    }
    const plan made = by_generations(there, said);
    // DRBD 9 would turn the resync round.
    if (made.sync == sync_role::target && !is_lockstep(there) &&
        says(there, uuid_flag::discard_my_data)) {
        return waits("the peer has --discard-my-data, but holds the current data. On the peer: "
                     "drbdadm disconnect; drbdadm connect");
    }
    const std::string_view why = obstacle_there(there, said, made.sync);
    return made.held == obstacle::none && !why.empty() ? waits(why, made.sync)
                                                       : unless_held_here(there, made);
}

plan read_plan(const peer_volume& there) {
    const report said = report_of(there);
    const state::presentation shown{said.lineage[0], said.bases.at(*there.peer.all.node_id),
                                    disk_of(said)};
    const footing& own = facts_of(there).footing;
    return unless_held_here(
        there, before_generations(there, said)
                   .value_or(plan{state::role_towards(shown, own.generation, own.worth)}));
}

bool bitmaps_suffice(const peer_volume& there, const report& said) {
    const volume_state& own = state_of(there.own);
    const std::uint64_t base = own.bases.at(there.peer.node_ids->peer);
    const std::uint64_t its_base = said.bases.at(*there.peer.all.node_id);
    // It shows the generation of its other source.
    if (says(there, uuid_flag::sync_target)) {
        return its_base == base || its_base == own.lineage[0] ||
               (base != said.lineage[0] && state::is_in(said.lineage, base));
    }
    const bool has_own_changes = kinship_of(own, said) > kinship::newer;
    // Its first sync was interrupted. All was marked for that, here and there.
    if (base == state::uuid_just_created && is_lockstep(there) &&
        disk_of(said) == disk::inconsistent) {
        return state::is_in(own.lineage, said.lineage[0]);
    }
    return state::remembers({said.lineage, said.bases}, base) &&
           (!has_own_changes || is_lockstep(there) ||
            state::remembers({own.lineage, own.bases}, its_base));
}

} // namespace lockstep::replica::mesh::drbd9
