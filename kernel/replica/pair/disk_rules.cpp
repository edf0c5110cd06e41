// Which disk a pair may attach, and what the loss of its disk means.
#include <algorithm>

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/promotion.hpp"

namespace lockstep::replica::pair {

namespace {

// The only current copy stays UpToDate, or the next resync would overwrite it with the peer's older
// data. A peer that has refused a write is behind, even before its STATE reports that.
bool is_newest_copy(const volume& target, disk_management::failed_operation what) {
    const peer_volume& peer = at_peer(target);
    const bool is_frozen = target.state.suspended_fencing || target.state.suspended_no_data;
    marker("frozen-beside-second-primary", is_frozen && peer.state.peer_role == role::primary);
    marker("error-during-fencing", is_frozen && notes(peer).lacks_completed);
    // A second Primary writes to this disk even while our own I/O is frozen.
    const bool peer_may_have_all =
        is_frozen && !notes(peer).lacks_completed && peer.state.peer_role != role::primary;
    // DRBD 9's rules never make the newer disk the target, so the peer's could not repair it.
    const bool is_numbered = peer_of(*target.owner).link.rules.has_node_ids();
    marker("newer-disk-fails-while-frozen",
           peer_may_have_all && is_numbered && target.disk->generation().bitmap != 0);
    const bool peer_is_behind =
        notes(peer).has_refused ||
        (peer.state.peer_disk != disk::up_to_date &&
         (what == disk_management::failed_operation::read || !sends_data(peer.state)));
    return target.state.disk == disk::up_to_date && (!peer_may_have_all || is_numbered) &&
           target.disk->generation().bitmap != 0 && peer_is_behind;
}

// Of what a Primary has acknowledged nothing may be on its own disk alone when that is let go.
void lean_on_peer(volume& target, std::function<void()> then) {
    machinery& all = *target.owner;
    const bool counted = all.common.role == role::primary && target.counts_here();
    if (!counted || !peer_of(all).link.up || !sends_data(at_peer(target).state)) {
        then();
        return;
    }
    target.prepares_detach = true; // what ends from now on waits for the peer itself
    peer_of(all).transfers.when_acknowledged(std::move(then));
}

constexpr int error_connected = 151;

// A Secondary connects anew for it (meet_again). A Primary can't, and all that it writes would wait
// for the comparison.
bool is_never_compared(const machinery& all) {
    return peer_of(all).link.rules.peer_is_drbd_9 && !peer_of(all).is_numbered() &&
           all.common.role == role::primary;
}

error never_compared() {
    return {"DRBD 9 compares disks only when it connects, and a diskless Primary cannot disconnect "
            "from its only data",
            {},
            "demote this node first: drbdadm secondary",
            error_connected};
}

result<> check_generation(const volume& target) {
    const std::uint64_t own = target.disk->super.uuids.current;
    const bool alone = at_peer(target).state.peer_disk != disk::up_to_date;
    const bool lacks_writes =
        notes(target).peer_is_ahead && alone && target.state.role == role::primary;
    // The peer has made a generation for what was to come without this disk, and nothing came.
    const bool nothing_since =
        notes(target).presented_before != 0 && !notes(target).peer_is_ahead &&
        state::identity(notes(target).presented_before) == state::identity(own);
    // The Primary judges that one itself: what it had told a restarted engine may be an old disk's.
    const bool goes_on_from_it = target.state.role != role::primary &&
                                 target.disk->super.uuids.bitmap != 0 &&
                                 state::identity(target.disk->super.uuids.bitmap) ==
                                     state::identity(notes(target).effective_generation);
    if (!lacks_writes && (nothing_since || goes_on_from_it ||
                          state::may_attach_generation(at_peer(target).whole_state(),
                                                       notes(target).effective_generation, own))) {
        return {};
    }
    return fail(fmt::format("Can only attach to the data we lost last (see kernel "
                            "log): this disk has {:016X}, in use is {:016X}",
                            own, notes(target).effective_generation),
                {}, "demote this node first, or attach the disk that was lost",
                state::error_wrong_generation);
}

// Without a disk a node takes the size of its peer. That of a disk which has never had data binds
// nobody.
std::uint64_t size_to_keep(const volume& target) {
    const peer_volume& there = at_peer(target);
    const bool peer_is_blank = there.state.peer_disk == disk::inconsistent && notes(there).uuids &&
                               notes(there).uuids->current == state::uuid_just_created;
    return peer_is_blank && target.state.role != role::primary ? 0 : target.size_sectors;
}

struct pair_disks final : disk_rules {
    outcome may_attach(const volume& target) const override {
        if (at_peer(target).connected() && is_never_compared(*target.owner)) {
            return refused(never_compared());
        }
        if (notes(at_peer(target)).owes_comparison) {
            marker("attach-before-last-answer");
            // Its answer, and the bitmap behind that, would be taken for those to this attach.
            return refused(
                error_already_attached,
                "the peer has not yet answered to the disk that was attached before",
                "look at the peer; attach when it has answered, or after drbdadm disconnect");
        }
        return {};
    }

    result<format::pair_superblock> decode_superblock(const volume& target,
                                                      const_byte_span block) const override {
        const disk_properties& given = target.disk->properties;
        return format::pair_superblock::decode(block, {given.node_id, given.peer_node_id, false});
    }

    result<std::uint64_t> superblock_loaded(volume& target,
                                            state::size_facts& facts) const override {
        local_disk& own = *target.disk;
        // It was stored after all before the disk was lost, and means nothing.
        const std::uint64_t undone = std::exchange(notes(target).unstored.current, 0);
        if (undone != 0 && state::identity(undone) == state::identity(own.super.uuids.current)) {
            own.set_generation(notes(target).unstored.before);
            notes(target).undone_generation = undone;
        }
        if (notes(target).given_up_in_sync &&
            state::missed_end_of_sync(own.generation(), *notes(target).given_up_in_sync)) {
            // With its base, what is left of the marks would look like changes of its own.
            own.set_generation(state::finish_sync_source(own.generation()));
        }
        if (const auto fits = check_generation(target); !fits) {
            return tl::unexpected(fits.error());
        }
        facts.peer_disk = notes(at_peer(target)).sizes ? notes(at_peer(target)).sizes->disk : 0;
        facts.user = target.options.size_sectors;
        return size_to_keep(target);
    }

    state::attached judge_flags(const volume& target,
                                const state::metadata_flags& flags) const override {
        return state::state_on_attach(flags, at_peer(target).whole_state(),
                                      target.disk->stored_form().remembers_fencing()
                                          ? options::fencing::resource_only
                                          : target.options.fencing);
    }

    void bitmap_loaded(volume& target) const override {
        notes(at_peer(target)).marked_by_command |= target.attaching->has_only_grown;
        if (at_peer(target).connected() &&
            state::peer_may_catch_up(at_peer(target).whole_state(), target.disk->generation(),
                                     target.options.fencing)) {
            target.disk->super.flags &= ~format::md_flag::peer_out_dated;
        }
    }

    result<> metadata_stored(volume& target, state::attached& judged) const override {
        // Judged as it is now: a peer that is connected meanwhile, or was told in the handshake
        // that there is no disk, has not seen our identifiers, so they are compared first; one that
        // is not there any more can't vouch for them.
        judged.negotiate = at_peer(target).connected() ||
                           (notes(at_peer(target)).handshake_sent && !at_peer(target).lacks_it());
        if (auto fits = check_generation(target); !fits) {
            return fits;
        }
        if (judged.negotiate && is_never_compared(*target.owner)) {
            return tl::unexpected(never_compared());
        }
        if (!judged.negotiate) {
            judged.disk = state::worth_alone(judged.disk, notes(target).effective_generation,
                                             target.disk->super.uuids.current);
            judged.disk =
                notes(target).peer_is_ahead ? std::min(judged.disk, disk::outdated) : judged.disk;
        }
        return {};
    }

    verdict enter_service(volume& target, const state::attached& judged) const override {
        machinery& all = *target.owner;
        const local_disk& own = *target.disk;
        if (!at_peer(target).connected() && own.bits.bits() > 0 &&
            own.bits.weight() == own.bits.bits()) {
            target.log_suspended = true;
            all.log(log_level::info, target, "Suspended AL updates");
        }
        notes(target).negotiated_disk = judged.disk;
        notes(at_peer(target)).negotiated_peer_disk = judged.peer_disk;
        state_change wanted;
        if (judged.negotiate) {
            wanted = wanted.with(disk::negotiating);
        } else {
            wanted = wanted.with(judged.disk);
            if (at_peer(target).state.connection < connection::connected) {
                wanted = wanted.with_peer(judged.peer_disk);
            }
        }
        const verdict result = force_state(target, wanted);
        if (result >= verdict::success) {
            pair_of(all).continuity.disk_attached();
        }
        return result;
    }

    void attach_ended(volume& target, bool has_succeeded) const override {
        machinery& all = *target.owner;
        const std::uint64_t undone = std::exchange(notes(target).undone_generation, 0);
        if (!has_succeeded && undone != 0) {
            notes(target).unstored.current = undone;
        }
        if (has_succeeded && at_peer(target).connected() &&
            peer_of(all).link.rules.peer_is_drbd_9 && !peer_of(all).is_numbered()) {
            all.defer([&all] { meet_again(all); });
        }
    }

    bool pass_error_on(volume& target, disk_management::failed_operation what,
                       std::uint64_t) const override {
        machinery& all = *target.owner;
        run_notes(at_peer(target)).own_error |= run_notes(at_peer(target)).ended_there;
        at_peer(target).run.distrusts_checksums |= what != disk_management::failed_operation::read;
        if (is_newest_copy(target, what)) {
            all.log(log_level::warning, target,
                    "this disk holds the only current copy, so it stays attached despite the bad "
                    "block");
            return true;
        }
        if (target.state.disk > disk::inconsistent) {
            // Which of the writes before a failed flush are lost nobody knows.
            notes(target).errors_noted = what != disk_management::failed_operation::flush &&
                                         target.state.disk == disk::up_to_date;
            force_state(target, change_to(disk::inconsistent));
            if (target.state.disk == disk::inconsistent) {
                pair_of(all).generations.store(target);
            }
        }
        return true;
    }

    void detach(volume& target, const on_outcome& done) const override {
        machinery& all = *target.owner;
        const auto judged = [&all, number = target.number, done](const outcome& result) {
            if (volume* const found = all.find(number); found != nullptr && !result.ok) {
                found->prepares_detach = false;
                all.writes.gate_moved();
            }
            done(result);
        };
        lean_on_peer(target, [&all, number = target.number, judged] {
            volume* const found = all.find(number);
            if (found != nullptr && found->disk != nullptr) {
                pair_of(all).commands.change_volume(*found, change_to(disk::failed), judged);
            } else {
                judged({}); // it has failed meanwhile
            }
        });
    }

    void before_release(volume& target) const override {
        machinery& all = *target.owner;
        pair_of(all).states.send_state(at_peer(target));
        at_peer(target).may_cache_writes |=
            peer_of(all).link.up && sends_data(at_peer(target).state);
        peer_of(all).resync.abandon(at_peer(target));
    }

    // A second Primary may be draining too. If both stopped reading, neither would get its
    // acknowledgements.
    bool misses_no_write(const volume& target) const override {
        const peer_volume& there = at_peer(target);
        const connection now = there.state.connection;
        return there.lacks_it() ||
               ((now == connection::connected || is_verify(now) || is_sync_source(now)) &&
                (there.state.peer_role == role::primary ||
                 there.state.peer_disk >= disk::inconsistent));
    }

    bool move_needs_links(const volume& target) const override {
        const state::peer_part& there = at_peer(target).state;
        return there.peer_role == role::primary && there.peer_disk >= disk::inconsistent &&
               target.disk->log_is_held();
    }
};

} // namespace

const disk_rules& rules_for_disks = pair_disks{};

} // namespace lockstep::replica::pair
