#include "observer.hpp"
#include "checks.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace lockstep::simulation {

using state::connection;
using state::role;

bool observer::is_primary(unsigned side) const {
    return at(side).alive() && at(side).state().role == role::primary;
}

// A demotion counts once it is on disk; and a node that crashes again before it was in sync is
// still the Primary that crashed.
bool observer::stored_as_primary(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        const auto stored = read_superblock(at(side).metadata_at(number));
        if (stored.has(format::md_flag::primary_ind) ||
            stored.has(format::md_flag::crashed_primary)) {
            return true;
        }
    }
    return false;
}

bool observer::left_marks(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        const auto stored = read_superblock(at(side).metadata_at(number));
        // Nodes with numbers can't tell each other that a disk has only failed to store an end.
        const bool may_have_failed = settings_.dialect.is_numbered() && errors_[side] != 0;
        // DRBD 8.4 does not send what its disk says of the resync, so its peer must distrust it.
        const bool can_tell = settings_.dialect.marked || settings_.dialect.is_numbered();
        const bool is_unbroken = can_tell && stored.uuids.bitmap == stored.unbroken_sync;
        if ((fell_[side] || may_have_failed) && stored.uuids.bitmap != 0 && !is_unbroken) {
            return true;
        }
    }
    return false;
}

// The marks that a crash leaves cannot be told from writes. And a Secondary that heard of its
// Primary's detach has its own generation, as has the Primary if the link was lost at that moment.
bool observer::explains_split_brain() const {
    return overruled_ || lost_only_disk_ || left_marks(0) || left_marks(1) || kept_for_peer_[0] ||
           kept_for_peer_[1];
}

bool observer::holds_all(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        if (!missing_on(world_, side, number).empty()) {
            return false;
        }
    }
    return true;
}

bool observer::in_sync(unsigned side) const {
    if (!at(side).alive()) {
        return false;
    }
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        const auto now = at(side).state(number);
        if (now.connection < connection::connected || now.disk != state::disk::up_to_date ||
            now.peer_disk != state::disk::up_to_date) {
            return false;
        }
    }
    return true;
}

bool observer::connected(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        if (at(side).state(number).connection < connection::connected) {
            return false;
        }
    }
    return true;
}

bool observer::own_disks_good(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        if (at(side).state(number).disk != state::disk::up_to_date) {
            return false;
        }
    }
    return true;
}

bool observer::has_own_data(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        if (at(side).state(number).disk >= state::disk::inconsistent) {
            return true;
        }
    }
    return false;
}

// What the Primary over there has on its disk, and not here. (Without a good disk of its own it has
// nothing that is not here.)
bool observer::misses_writes(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes && at(side).alive(); ++number) {
        if (at(side).state(number).disk != state::disk::up_to_date &&
            at(1 - side).state(number).disk == state::disk::up_to_date) {
            return true;
        }
    }
    return false;
}

bool observer::reaches_good_peer(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        if (!has_good_peer(side, number)) {
            return false;
        }
    }
    return true;
}

// Every volume has its good disk here or there.
bool observer::reaches_good_data(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        const bool own_good =
            has_all(side) && at(side).state(number).disk == state::disk::up_to_date;
        if (!has_good_peer(side, number) && !own_good) {
            return false;
        }
    }
    return true;
}

bool observer::would_use_old_data(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        if (at(side).state(number).disk != state::disk::up_to_date && has_good_peer(side, number) &&
            !has_all(1 - side)) {
            return true;
        }
    }
    return false;
}

// Only the peer's disk is good, and gets what is written; if anything is, just now.
bool observer::leans_on_peer(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        const auto now = at(side).state(number);
        if (now.disk != state::disk::up_to_date && now.connection >= connection::connected &&
            now.peer_disk == state::disk::up_to_date && !now.suspended()) {
            return true;
        }
    }
    return false;
}

bool observer::goes_on_alone(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        const auto now = at(side).state(number);
        // suspend-io holds what is under way only while a generation is due: until the disk has a
        // base for its marks, or the peer is back to be resynced.
        const auto is_due = [&] {
            return now.connection < connection::connected &&
                   read_superblock(at(side).metadata_at(number)).uuids.bitmap == 0;
        };
        const bool is_held = now.suspended() && (now.suspended_fencing || is_due());
        // Without a good disk of its own nothing is acknowledged.
        if (!has_good_peer(side, number) && !is_held && now.disk == state::disk::up_to_date) {
            return true;
        }
    }
    return false;
}

// A suspended Primary acknowledges nothing that the peer lacks. Under protocol A it may have done
// so before the link was lost; once it is demoted it does not send that again. And where no handler
// vouches for the peer, what that has not flushed counts as missing there.
bool observer::demoted_with_more(unsigned side) const {
    if (!was_primary_[side] || !at(side).alive() || is_primary(side) || connected(side) ||
        !has_all(side) || !own_disks_good(side)) {
        return false;
    }
    const bool has_marks = std::ranges::any_of(at(side).status().volumes, [](const auto& each) {
        return each.at[replica::only_peer].out_of_sync_kib != 0;
    });
    return settings_.node.net.protocol == options::protocol::a ||
           (has_marks && !settings_.freezes());
}

// The end of a resync is seen by its target first. The end of a disk is not: the peer may have
// agreed to a detach, and write alone, before this node hears of it.
bool observer::up_to_date_by_its_word(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        const auto peer = at(1 - side).state(number).connection;
        const bool is_source = peer == connection::sync_source || peer == connection::paused_sync_s;
        if (!has_good_peer(1 - side, number) && !is_source) {
            return false;
        }
    }
    return in_sync(side);
}

bool observer::keeps_for_peer(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes && at(side).alive(); ++number) {
        const auto now = at(side).state(number);
        if (now.connection >= connection::connected && now.role == role::secondary &&
            now.peer_role == role::primary && now.disk == state::disk::up_to_date &&
            now.peer_disk < state::disk::inconsistent) {
            return true;
        }
    }
    return false;
}

void observer::look() {
    for (unsigned side = 0; side < 2; ++side) {
        stale_[1 - side] |= demoted_with_more(side);
    }
    for (unsigned side = 0; side < 2; ++side) {
        judge_promotion(side); // by what was known before it
    }
    for (unsigned side = 0; side < 2; ++side) {
        for (volume_number number = 0; number < settings_.node.volumes; ++number) {
            has_stayed_[side] &=
                !fell_[side] && at(side).alive() &&
                at(side).state(number).disk >=
                    (is_target(side) ? state::disk::inconsistent : state::disk::consistent);
        }
        look_at_crashed_primary(side);
        look_at_full_sync(side);
        kept_for_peer_[side] |= keeps_for_peer(side);
        const unsigned other = 1 - side;
        stale_[side] |= is_primary(side) && leans_on_peer(side);
        if (is_primary(side) && !is_primary(other) && at(other).alive() && has_all(other) &&
            up_to_date_by_its_word(side)) {
            stale_[side] = false; // what it has leaned on, it has got
        }
        if (!is_primary(other) || world_.is_replaced[other]) {
            continue; // nothing is written that this one could miss
        }
        const bool has_caught_up = up_to_date_by_its_word(side);
        // Not one that has booted since, of which the Primary has noticed nothing yet.
        const bool is_linked =
            at(side).alive() && at(side).state().connection >= connection::wf_report_params;
        if ((goes_on_alone(other) && !has_caught_up) || misses_writes(side)) {
            stale_[side] = true;
        } else if (has_caught_up || (reaches_good_peer(other) && is_linked &&
                                     (!stale_[side] || has_own_data(other) || holds_all(side)))) {
            stale_[side] = false;
        }
    }
    were_both_primary_ =
        (is_primary(0) && is_primary(1)) || (were_both_primary_ && world_.net.connected());
    look_for_lost_flushes();
    if (in_sync(0) && in_sync(1)) {
        stale_ = {};
        crashed_ = {};
        fenced_ = {};
        fell_ = {};
        kept_for_peer_ = {};
        flushed_elsewhere_ = {};
        overruled_ = false;
        lost_only_disk_ = false;
        damaged_ = {};
        has_stayed_ = {true, true};
    }
    look_for_errors();
}

// Protocols A and B: FUA and flushes are about the Primary's own disk while that is good, and about
// the peer's afterwards; in between, until the generation that the peer makes is on its disk, they
// are lost if one of the two is lost as well.
void observer::look_for_lost_flushes() {
    for (unsigned side = 0; side < 2; ++side) {
        for (volume_number number = 0; number < settings_.node.volumes; ++number) {
            bool& was_good = flushes_here_[side][number];
            const bool is_good =
                is_primary(side) && at(side).state(number).disk == state::disk::up_to_date;
            if (was_good && !is_good && is_primary(side) &&
                settings_.node.net.protocol != options::protocol::c) {
                moving_[side][number] = stored_generation(1 - side, number);
            }
            was_good = is_good;
            look_at_moving(side, number);
        }
    }
}

void observer::look_at_moving(unsigned side, volume_number number) {
    const auto found = moving_[side].find(number);
    if (found == moving_[side].end()) {
        return;
    }
    const bool both_there = is_primary(side) && at(1 - side).alive() &&
                            at(side).state(number).connection >= connection::connected &&
                            at(1 - side).state(number).connection >= connection::connected &&
                            at(1 - side).state(number).disk == state::disk::up_to_date;
    const bool stored = stored_generation(1 - side, number) != found->second;
    if (both_there && !stored) {
        return;
    }
    if (!stored) {
        world_.models[number].forget_durable();
    }
    if (!stored && settings_.node.net.protocol == options::protocol::a) {
        world_.models[number].forget_unsettled(); // nor need it ever have arrived there
        world_.models[number].doubt_open(false);  // nor the first parts of a large write
    }
    moving_[side].erase(found);
}

std::uint64_t observer::stored_generation(unsigned side, volume_number number) const {
    return read_superblock(at(side).metadata_at(number)).uuids.current;
}

// Whoever asked, and whatever has happened since: a node that becomes Primary has everything, or
// reaches it.
void observer::judge_promotion(unsigned side) {
    const bool promoted = is_primary(side) && !was_primary_[side];
    was_primary_[side] = is_primary(side);
    if (!promoted) {
        return;
    }
    for (const volume_number number : std::exchange(flushed_elsewhere_[side], {})) {
        if (!has_good_peer(side, number)) {
            world_.models[number].forget_unsettled();
        }
    }
    if (forced_[side] &&
        ((!reaches_good_data(side) && !missing_writes(side).empty()) || would_use_old_data(side))) {
        all_is_doubtful(); // it may have lost the peer since that was asked for
    }
    if (overruled_ || reaches_good_data(side)) {
        return;
    }
    // What is known of nodes says that something may be missing; the disk says whether it is.
    if (const std::string missing = missing_writes(side); !missing.empty()) {
        world_.fail_with(fmt::format("node {} became Primary though writes are missing there: {}",
                                     side, missing));
        return;
    }
    stale_[side] = false;
    crashed_[side] = false;
}

bool observer::has_good_peer(unsigned side, volume_number number) const {
    const auto now = at(side).state(number);
    return now.connection >= connection::connected && now.peer_disk == state::disk::up_to_date;
}

std::string observer::missing_writes(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        if (has_good_peer(side, number)) {
            continue;
        }
        const auto disk = at(side).state(number).disk;
        std::string missing = disk == state::disk::up_to_date
                                  ? missing_on(world_, side, number)
                                  : fmt::format("the disk is {}", state::name(disk));
        if (!missing.empty()) {
            return fmt::format("volume {}: {}", number, missing);
        }
    }
    return {};
}

// A Primary that crashed and comes back before anybody was promoted is the source of the resync
// (rule 40 of the in-kernel DRBD): what it had not flushed is lost, as on any machine that crashes.
// The same if the other one has lost its disk, and is promoted on this one's. That is not forgiven
// where the other one was told that this one is out: then all of it counts.
void observer::look_at_crashed_primary(unsigned side) {
    const unsigned other = 1 - side;
    const bool other_follows =
        is_primary(other) ? !has_own_data(other) && reaches_good_peer(other) : is_target(other);
    const bool is_base = crashed_primary_[side] && at(side).alive() && other_follows;
    const bool is_succeeded = crashed_primary_[side] && is_primary(other);
    crashed_primary_[side] &= !is_succeeded;
    // The other one may have lost the disks of some volumes only.
    for (volume_number number = 0; number < settings_.node.volumes && is_succeeded; ++number) {
        if (crashed_[side] && !excluded_[side] && has_good_peer(other, number) &&
            at(other).state(number).disk < state::disk::inconsistent) {
            world_.models[number].forget_unflushed();
        }
    }
    if (!crashed_[side] || !is_base) {
        return;
    }
    // Between Lockstep nodes, a Secondary that has stayed up with its disks must be the source.
    const bool survivor_counts = settings_.dialect.marked &&
                                 settings_.node.net.protocol == options::protocol::c &&
                                 has_stayed_[other] && is_intact(other) && has_all(other);
    for (auto& each : world_.models) {
        if (!excluded_[side] && !survivor_counts) {
            each.forget_unflushed();
        }
    }
    crashed_[side] = false;
    stale_[other] = true;
}

// A person has given this node's data up, and it hears of that when the source has lost its power
// already: that was the only copy, and keeps what was flushed there.
void observer::look_at_full_sync(unsigned side) {
    if (!crashed_[1 - side] || !at(side).alive()) {
        return;
    }
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        if (at(side).state(number).connection != connection::starting_sync_t) {
            continue;
        }
        model& known = world_.models[number];
        if (settings_.node.net.protocol == options::protocol::c) {
            known.forget_unflushed();
        } else {
            known.forget_all();
        }
    }
}

// It has agreed to take the peer's data. (Who is to be the source knows it first, and may be alone
// again before the other one does.)
bool observer::is_target(unsigned side) const {
    for (volume_number number = 0; number < settings_.node.volumes && at(side).alive(); ++number) {
        const auto now = at(side).state(number).connection;
        if (now == connection::wf_bitmap_t || now == connection::wf_sync_uuid ||
            now == connection::sync_target || now == connection::paused_sync_t) {
            return true;
        }
    }
    return false;
}

// An error on the only good copy takes what was acknowledged along, and what is about to be: the
// other node had answered before it lost its cache.
void observer::look_for_errors() {
    for (unsigned side = 0; side < 2; ++side) {
        std::uint64_t seen = 0;
        for (volume_number number = 0; number < settings_.node.volumes; ++number) {
            seen += at(side).data_disk(number).errors();
            if (settings_.node.external_metadata) {
                seen += at(side).metadata_disk(number).errors();
            }
        }
        if (seen == errors_[side]) {
            continue;
        }
        errors_[side] = seen;
        unheard_error_until_[side] = at(side).awake_at();
        now_without_disk(side);
    }
}

void observer::now_without_disk(unsigned side) {
    damaged_[side] = true;
    const unsigned other = 1 - side;
    if (!at(other).alive() || !has_all(other) || !own_disks_good(other)) {
        lost_only_disk_ = true;
        for (auto& each : world_.models) {
            each.forget_unflushed();
            each.doubt_open(settings_.node.net.protocol == options::protocol::c);
        }
    }
}

void observer::all_is_doubtful() {
    overruled_ = true;
    for (auto& each : world_.models) {
        each.forget_all();
    }
}

// Under protocol A the Primary's send buffer is lost with its engine. Its disk keeps those writes,
// so only a promotion of the peer may lose them.
void observer::engine_is_killed(unsigned side) {
    engine_dies(side);
    if (is_primary(side) && settings_.node.net.protocol == options::protocol::a) {
        for (volume_number number = 0; number < settings_.node.volumes; ++number) {
            flushed_elsewhere_[1 - side].insert(number);
        }
    }
}

void observer::crashes(unsigned side) {
    look();
    for (auto& moving : moving_) {
        for (const auto& [number, generation] : moving) {
            world_.models[number].forget_durable();
        }
        moving.clear();
    }
    const unsigned other = 1 - side;
    // Who is alone in the record is a machine without a peer, whatever that one has by now.
    // Nor has a disk everything that has failed, though its engine stands still and calls it good.
    const bool has_failed = unheard_error_until_[other] > world_.events.now();
    const bool other_has_all = at(other).alive() && has_all(other) && own_disks_good(other) &&
                               !excluded_[other] && !has_failed;
    crashed_[side] |= other_has_all;
    // Under A and B the flushes of a Primary are about its own disk where that is good, also while
    // it needs, or has needed, this one for another volume: then no node has all, and this one may
    // be promoted.
    for (volume_number number = 0; number < settings_.node.volumes; ++number) {
        if (settings_.node.net.protocol != options::protocol::c && is_primary(other) &&
            stale_[other] && at(other).state(number).disk == state::disk::up_to_date) {
            flushed_elsewhere_[side].insert(number);
        }
    }
    if (!other_has_all && settings_.node.net.protocol == options::protocol::c) {
        // What this one had in its cache, and the other had lost before, nobody has any more. What
        // was flushed is on both disks.
        crashed_[other] = false;
    }
    crashed_primary_[side] = is_primary(side) || stored_as_primary(side);
    fell_[side] = true;
    // The last word survives in the cache of the other node, if that has all of it; else only what
    // was flushed.
    for (auto& each : world_.models) {
        if (!other_has_all) {
            each.forget_unflushed();
            // In the cache, says an answer on its way; or under A and B only received.
            each.doubt_open(settings_.node.net.protocol == options::protocol::c);
        } else if (is_primary(side) && settings_.node.net.protocol != options::protocol::c) {
            each.forget_unsettled();
        }
    }
}

} // namespace lockstep::simulation
