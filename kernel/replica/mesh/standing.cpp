#include "kernel/replica/mesh/standing.hpp"

#include <fmt/format.h>

#include "kernel/replica/core/disk/volume_size.hpp"
#include "kernel/replica/mesh/follower.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/open_writes.hpp"
#include "kernel/replica/mesh/primary_path.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/split_brain.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

namespace {

void note_bases(const peer_volume& there, const report& said) {
    volume_facts& own = state_of(there.own);
    for (std::uint32_t id = 0; id < wire::nodes_max; ++id) {
        const std::uint64_t known =
            mask_of(id) == bit_of(there) ? said.lineage[0] : said.bases.at(id);
        if (state::comes_after(own.lineage, known, own.bases.at(id))) {
            own.bases.at(id) = known;
        }
    }
}

// After new-current-uuid --clear-bitmap, the bitmap covers only disks that have had that
// generation. An older disk notices that itself (needs_full_sync), but one on another branch
// cannot.
void mark_all_if_uncovered(peer_volume& there, const report& said) {
    const volume& target = there.own;
    const std::uint64_t base = state_of(target).bases.at(there.peer.node_ids->peer);
    if (target.has_disk() && has_disk(said) && state::is_in(state_of(target).lineage, base) &&
        kinship_of(state_of(target), said) == kinship::diverged &&
        !state::remembers({said.lineage, said.bases}, base) &&
        !std::exchange(state_of(there).is_marked_fully, true)) {
        there.bits().set_all();
        look_again(*target.owner);
    }
}

void refuse_if_unfit(peer_volume& there, const report& said) {
    const volume& target = there.own;
    peer& other = there.peer;
    if (is_primary(other.all) && !node_of(other.all).is_superseded &&
        state_of(other).heard->is_primary && state_of(other).heard->claim != 0 &&
        other.all.resource_options.quorum == options::node_count::off &&
        !(target.has_disk() && has_disk(said))) {
        part(
            other,
            "both nodes are Primary. Demote one: drbdadm secondary; then on both: drbdadm connect.",
            parting::refused);
    }
    // A Primary may be adjusted before its peers. Its new disk then waits for their bitmaps.
    if (has_disk(said) && there.is_client && !state_of(other).heard->is_primary) {
        part(other, client_has_disk, parting::refused);
    }
    if (!target.has_disk() || !has_disk(said) || state_of(other).stands_alone) {
        return;
    }
    const kinship found = kinship_of(state_of(target), said);
    const bool is_split =
        found == kinship::diverged && target.has_disk(disk::outdated) && is_complete(said);
    if (is_split && demote_for_policy(there)) {
        return;
    }
    if (found == kinship::unrelated) {
        part(other, unrelated_data, parting::refused);
    } else if (is_split && victim_of(there) == victim::nobody) {
        if (!wait_for_demotion(there)) {
            refuse_split_brain(there);
        }
    } else if (!is_blank(said.lineage) && found != kinship::newer &&
               said.size_sectors > target.size_sectors &&
               said.size_sectors > capacity_now(target)) {
        part(other,
             fmt::format("volume {} has {} KiB there, and our disk is too small for that. Enlarge "
                         "it, then: drbdadm connect.",
                         target.number, said.size_sectors / 2),
             parting::refused);
    }
}

// No bitmap covers what a restored disk lacks. Unless it has gone on to a later generation, it also
// ranks below all other disks of its generation.
void distrust_if_restored(peer_volume& there, const report& said) {
    volume& target = there.own;
    machinery& all = *target.owner;
    const state::disk_history history = checkpoints::own_history(there);
    if (history == state::disk_history::continuous || there.checkpoints.is_repaired ||
        !has_disk(said)) {
        return;
    }
    all.checkpoints.log_histories(there);
    if ((state_of(target).roster.in_step & bit_of(there)) != 0) {
        drop_member(target, own_bit(target));
        leave_roster(target);
    }
    if (!follows(target) && kinship_of(state_of(target), said) != kinship::newer) {
        state_of(target).position = state::lowest_position(all.world.random_number());
    }
    state_of(target).reconciles_to.reset();
    end_runs(target);
    target.disk->mark_for_all(0, target.size_sectors);
    if (target.move == nullptr) {
        target.disk->store_bitmap([](bool) {});
    }
    state_of(target).told_is_current = false;
    all.checkpoints.note_full_resync(there);
    look_again(all);
}

// Then no Primary can be writing elsewhere, and the newest data are among those that we hear of.
bool sees_all_disks_at_rest(const volume& target) {
    node_mask missing = nodes_with_bitmaps(target);
    each_neighbour(target, [&missing](const peer_volume& there, const report& said) {
        missing &= has_disk(said) && !is_blank(said.lineage) && said.roster == 0 &&
                           !state_of(there).may_be_dead
                       ? ~bit_of(there)
                       : missing;
    });
    return missing == 0 && nodes_with_bitmaps(target) != 0;
}

// The neighbour has kept the unflushed writes that this disk may have lost in a crash. It is
// Inconsistent only until it has reconciled with a node that this one cannot reach.
bool reconciles_elsewhere(const volume& target, const report& said) {
    return state_of(target).position < state::position_origin &&
           said.position >= state::position_origin && (said.source & ~own_bit(target)) != 0 &&
           !any_neighbour(target, [&said](const peer_volume& there, const report&) {
               return bit_of(there) == said.source;
           });
}

disk worth_of(const volume& target) {
    const bool is_out = is_left_out(target);
    bool is_behind = false;
    bool is_vouched_for = target.state.disk != disk::outdated || sees_all_disks_at_rest(target);
    bool may_lack_some = is_out || has_distant_primary(*target.owner);
    each_neighbour(target, [&](const peer_volume& there, const report& said) {
        // Our own roster may be on its way.
        if (said.roster != 0 && backs_same(there.peer) && !is_out) {
            may_lack_some |= target.state.disk == disk::consistent;
            return;
        }
        const kinship found = kinship_of(said, state_of(target));
        is_behind |= found == kinship::newer;
        may_lack_some |= found == kinship::same && reconciles_elsewhere(target, said);
        may_lack_some |=
            found == kinship::diverged && is_complete(said) && victim_of(there) == victim::self;
        if (found == kinship::same && is_complete(said)) {
            is_vouched_for |= said.roster == 0 && !state_of(there).cannot_vouch &&
                              disk_of(said) >= disk::consistent;
            may_lack_some |= (said.roster != 0 && said.roster != state_of(target).closed_roster) ||
                             said.position > state_of(target).position;
        }
    });
    if (is_behind || !is_vouched_for) {
        return disk::outdated;
    }
    return may_lack_some ? disk::consistent : disk::up_to_date;
}

// Also to the peer, which judges by the last report that it was sent.
bool may_look_diverged(const peer_volume& there) {
    const peer_volume_facts& known = state_of(there);
    return there.own.has_disk() &&
           (!known.heard || !known.told ||
            kinship_of(*known.told, *known.heard) == kinship::diverged ||
            kinship_of(state_of(there.own).told, *known.heard) == kinship::diverged);
}

void note_newest(volume& target) {
    each_neighbour(target, [&target](const peer_volume&, const report& said) {
        const kinship found = kinship_of(said, state_of(target));
        const bool is_orphaned =
            found > kinship::newer && is_complete(said) &&
            !any_neighbour(target, [&](const peer_volume&, const report& other) {
                return has_disk(other) && other.lineage[0] == state_of(target).lineage[0];
            });
        if ((found == kinship::newer && has_disk(said)) || is_orphaned) {
            state_of(target).lineage = said.lineage;
            state_of(target).voters = said.voters;
        }
    });
}

} // namespace

bool is_equal(const peer_volume& there) {
    const volume& target = there.own;
    const auto& said = state_of(there).heard;
    return said && said->roster == 0 && is_complete(*said) && !follows(target) &&
           target.has_disk(disk::outdated) && have_same_content(*said, state_of(target));
}

void judge_standing(volume& target) {
    each_neighbour(target, mark_all_if_uncovered);
    each_neighbour(target, refuse_if_unfit);
    each_neighbour(target, distrust_if_restored);
    if (relays_generation(target) && !follows(target)) {
        note_newest(target);
    }
    if (!target.has_disk()) {
        return;
    }
    if (target.has_disk(disk::outdated) && !follows(target)) {
        set_disk(target, worth_of(target));
    }
    each_neighbour(target, [&target](peer_volume& there, const report& said) {
        if (has_disk(said)) {
            note_bases(there, said);
        }
        if (is_equal(there) && said.to_you.is_equal && state_of(target).told_is_current) {
            clear_marks(there);
        }
        // The word was for the data that the two have met with.
        if (!there.peer.any_volume(may_look_diverged) && state_of(target).told_is_current) {
            there.peer.handshake.set_discard_my_data(false);
        }
    });
}

void declare_good(volume& target) {
    leave_roster(target);
    end_runs(target);
    state_of(target).lineage =
        state::continued(state_of(target).lineage, target.owner->world.random_number());
    state_of(target).position = state::position_origin;
    state_of(target).voters = {};
    set_disk(target, disk::up_to_date);
    look_again(*target.owner);
}

void adopt_lineage(volume& target, const report& from) {
    state_of(target).lineage = from.lineage;
    state_of(target).bases = from.bases;
    state_of(target).voters = from.voters;
    look_again(*target.owner);
}

void skip_first_sync(peer_volume& there) {
    volume& target = there.own;
    const report& said = *state_of(there).heard;
    if (!target.has_disk() || !is_blank(state_of(target).lineage) || said.roster != 0 ||
        said.size_sectors != target.size_sectors || target.move != nullptr) {
        return;
    }
    target.owner->log(log_level::info, there,
                      "Accepted new current UUID, preparing to skip initial sync");
    end_runs(target);
    adopt_lineage(target, said);
    state_of(target).position = said.position;
    clear_marks(there);
    set_disk(target, disk::up_to_date);
}

} // namespace lockstep::replica::mesh
