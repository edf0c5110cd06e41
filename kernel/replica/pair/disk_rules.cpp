// Which disk a pair may attach, and what the loss of its disk means.
#include <algorithm>

#include <fmt/format.h>

#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/plane.hpp"
#include "kernel/replica/pair/promotion.hpp"

namespace lockstep::replica::pair {

using state::disk;

namespace {

// The only current copy stays UpToDate, or the next resync would overwrite it with the peer's older
// data. A peer that has refused a write is behind, even before its STATE reports that.
bool is_newest_copy(const volume& target, disk_management::failed_operation what) {
    const peer_volume& peer = target.at_peer;
    const bool is_frozen = target.state.suspended_fencing || target.state.suspended_no_data;
    // A second Primary writes to this disk even while our own I/O is frozen.
    const bool peer_may_have_all =
        is_frozen && !peer.pair->lacks_completed && peer.state.peer_role != state::role::primary;
    const bool peer_is_behind =
        peer.pair->has_refused ||
        (peer.state.peer_disk != disk::up_to_date &&
         (what == disk_management::failed_operation::read || !sends_data(peer.state)));
    return target.state.disk == disk::up_to_date && !peer_may_have_all &&
           target.disk->generation().bitmap != 0 && peer_is_behind;
}

// Of what a Primary has acknowledged nothing may be on its own disk alone when that is let go.
void lean_on_peer(volume& target, std::function<void()> then) {
    machinery& all = *target.owner;
    const bool counted = all.common.role == state::role::primary && target.counts_here();
    if (!counted || !all.peer.link.up || !sends_data(target.at_peer.state)) {
        then();
        return;
    }
    target.pair->leaving = true; // what ends from now on waits for the peer itself
    all.peer.transfers.when_acknowledged(std::move(then));
}

constexpr int error_connected = 151;

// A Secondary connects anew for it (meet_again). A Primary can't, and all that it writes would wait
// for the comparison.
bool is_never_compared(const machinery& all) {
    return all.peer.link.rules.peer_is_drbd_9 && !all.peer.is_numbered() &&
           all.common.role == state::role::primary;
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
    const bool alone = target.at_peer.state.peer_disk != disk::up_to_date;
    const bool lacks_writes =
        target.pair->peer_is_ahead && alone && target.state.role == state::role::primary;
    // The peer has made a generation for what was to come without this disk, and nothing came.
    const bool nothing_since =
        target.pair->presented_before != 0 && !target.pair->peer_is_ahead &&
        state::identity(target.pair->presented_before) == state::identity(own);
    // The Primary judges that one itself: what it had told a restarted engine may be an old disk's.
    const bool goes_on_from_it = target.state.role != state::role::primary &&
                                 target.disk->super.uuids.bitmap != 0 &&
                                 state::identity(target.disk->super.uuids.bitmap) ==
                                     state::identity(target.pair->effective_generation);
    if (!lacks_writes && (nothing_since || goes_on_from_it ||
                          state::may_attach_generation(target.at_peer.whole_state(),
                                                       target.pair->effective_generation, own))) {
        return {};
    }
    return fail(fmt::format("Can only attach to the data we lost last (see kernel "
                            "log): this disk has {:016X}, in use is {:016X}",
                            own, target.pair->effective_generation),
                {}, "demote this node first, or attach the disk that was lost",
                state::error_wrong_generation);
}

// Without a disk a node takes the size of its peer. That of a disk which has never had data binds
// nobody.
std::uint64_t size_to_keep(const volume& target) {
    const peer_volume& there = target.at_peer;
    const bool peer_is_blank = there.state.peer_disk == disk::inconsistent && there.pair->uuids &&
                               there.pair->uuids->current == state::uuid_just_created;
    return peer_is_blank && target.state.role != state::role::primary ? 0 : target.size_sectors;
}

struct pair_disks final : disk_rules {
    outcome may_attach(const volume& target) const override {
        if (target.at_peer.connected() && is_never_compared(*target.owner)) {
            const error why = never_compared();
            return refused(why.code, why.what, why.remedy);
        }
        if (target.at_peer.pair->owes_comparison) {
            // Its answer, and the bitmap behind that, would be taken for those to this attach.
            return refused(
                error_already_attached,
                "the peer has not yet answered to the disk that was attached before",
                "look at the peer; attach when it has answered, or after drbdadm disconnect");
        }
        return {};
    }

    result<> superblock_loaded(volume& target) const override {
        local_disk& own = *target.disk;
        // It was stored after all before the disk was lost, and means nothing.
        const std::uint64_t undone = std::exchange(target.pair->unstored.current, 0);
        if (undone != 0 && state::identity(undone) == state::identity(own.super.uuids.current)) {
            own.set_generation(target.pair->unstored.before);
            target.attaching->undone_generation = undone;
        }
        if (target.pair->given_up_in_sync &&
            state::missed_end_of_sync(own.generation(), *target.pair->given_up_in_sync)) {
            // With its base, what is left of the marks would look like changes of its own.
            own.set_generation(state::finish_sync_source(own.generation()));
        }
        return check_generation(target);
    }

    std::uint64_t size_limits(const volume& target, state::size_facts& facts) const override {
        facts.peer_disk = target.at_peer.pair->sizes ? target.at_peer.pair->sizes->disk : 0;
        facts.user = target.options.size_sectors;
        return size_to_keep(target);
    }

    state::attached judge_flags(const volume& target,
                                const state::metadata_flags& flags) const override {
        return state::state_on_attach(flags, target.at_peer.whole_state(),
                                      target.disk->stored_form().remembers_fencing()
                                          ? options::fencing::resource_only
                                          : target.options.fencing);
    }

    void grew_without_changes(volume& target) const override {
        target.at_peer.pair->marked_by_command = true;
    }

    void bitmap_loaded(volume& target) const override {
        if (target.at_peer.connected() &&
            state::peer_may_catch_up(target.at_peer.whole_state(), target.disk->generation(),
                                     target.options.fencing)) {
            target.disk->super.flags &= ~format::md_flag::peer_out_dated;
        }
    }

    result<> metadata_stored(volume& target, state::attached& judged) const override {
        // Judged as it is now: a peer that is connected meanwhile, or was told in the handshake
        // that there is no disk, has not seen our identifiers, so they are compared first; one that
        // is not there any more can't vouch for them.
        judged.negotiate = target.at_peer.connected() ||
                           (target.at_peer.pair->handshake_sent && !target.at_peer.lacks_it());
        if (auto fits = check_generation(target); !fits) {
            return fits;
        }
        if (judged.negotiate && is_never_compared(*target.owner)) {
            return tl::unexpected(never_compared());
        }
        if (!judged.negotiate) {
            judged.disk = state::worth_alone(judged.disk, target.pair->effective_generation,
                                             target.disk->super.uuids.current);
            judged.disk =
                target.pair->peer_is_ahead ? std::min(judged.disk, disk::outdated) : judged.disk;
        }
        return {};
    }

    state::verdict enter_service(volume& target, const state::attached& judged) const override {
        machinery& all = *target.owner;
        const local_disk& own = *target.disk;
        if (!target.at_peer.connected() && own.bits.bits() > 0 &&
            own.bits.weight() == own.bits.bits()) {
            target.log_suspended = true;
            all.log(log_level::info, target, "Suspended AL updates");
        }
        target.pair->negotiated_disk = judged.disk;
        target.at_peer.pair->negotiated_peer_disk = judged.peer_disk;
        state::state_change wanted;
        if (judged.negotiate) {
            wanted = wanted.with(disk::negotiating);
        } else {
            wanted = wanted.with(judged.disk);
            if (target.at_peer.state.connection < state::connection::connected) {
                wanted = wanted.with_peer(judged.peer_disk);
            }
        }
        return all.pair->states.change(target, wanted, state::change_kind::hard);
    }

    void attached(volume& target) const override { target.owner->pair->continuity.disk_attached(); }

    void attach_reported(volume& target) const override {
        machinery& all = *target.owner;
        if (target.at_peer.connected() && all.peer.link.rules.peer_is_drbd_9 &&
            !all.peer.is_numbered()) {
            all.defer([&all] { meet_again(all); });
        }
    }

    void attach_failed(volume& target, const attach_job& job) const override {
        if (job.undone_generation != 0) {
            target.pair->unstored.current = job.undone_generation;
        }
    }

    bool pass_error_on(volume& target, disk_management::failed_operation what,
                       std::uint64_t) const override {
        machinery& all = *target.owner;
        target.at_peer.pair->run.own_error |= target.at_peer.pair->run.ended_there;
        target.at_peer.run.distrusts_checksums |= what != disk_management::failed_operation::read;
        if (is_newest_copy(target, what)) {
            all.log(log_level::warning, target,
                    "this disk holds the only current copy, so it stays attached despite the bad "
                    "block");
            return true;
        }
        if (target.state.disk > disk::inconsistent) {
            // Which of the writes before a failed flush are lost nobody knows.
            target.pair->errors_noted = what != disk_management::failed_operation::flush &&
                                        target.state.disk == disk::up_to_date;
            all.pair->states.change(target, state::state_change{}.with(disk::inconsistent),
                                    state::change_kind::hard);
            if (target.state.disk == disk::inconsistent) {
                all.pair->generations.store(target, [](bool) {});
            }
        }
        return true;
    }

    void detach(volume& target, const on_outcome& done) const override {
        machinery& all = *target.owner;
        const auto judged = [&all, number = target.number, done](const outcome& result) {
            if (volume* const found = all.find(number); found != nullptr && !result.ok) {
                found->pair->leaving = false;
                all.writes.gate_moved();
            }
            done(result);
        };
        lean_on_peer(target, [&all, number = target.number, judged] {
            volume* const found = all.find(number);
            if (found != nullptr && found->disk != nullptr) {
                all.pair->commands.change_volume(*found, state::state_change{}.with(disk::failed),
                                                 judged);
            } else {
                judged({}); // it has failed meanwhile
            }
        });
    }

    bool prepares_detach(const volume& target) const override { return target.pair->leaving; }

    void before_release(volume& target) const override {
        machinery& all = *target.owner;
        all.pair->states.send_state(target.at_peer);
        target.at_peer.pair->may_cache |= all.peer.link.up && sends_data(target.at_peer.state);
        all.peer.resync.abandon(target.at_peer);
    }

    void released(volume& target) const override { target.pair->leaving = false; }

    bool is_storing_generation(const volume& target) const override {
        return target.pair->generation_stores > 0;
    }

    void store_generation(volume& target) const override {
        target.owner->pair->generations.store(target, [](bool) {});
    }

    // A second Primary may be draining too. If both stopped reading, neither would get its
    // acknowledgements.
    bool move_needs_links(const volume& target) const override {
        const state::peer_part& there = target.at_peer.state;
        return there.peer_role == state::role::primary &&
               there.peer_disk >= state::disk::inconsistent && target.disk->log_is_held();
    }

    void move_ended(volume& target, const metadata_move_job& job) const override {
        machinery& all = *target.owner;
        all.defer([&all, number = target.number, late = job.late_sizes,
                   serial = all.peer.link.serial] {
            volume* found = all.find(number);
            if (late && found != nullptr && all.peer.link.up && all.peer.link.serial == serial) {
                all.pair->sizes.received(found->at_peer, *late);
            }
        });
    }
};

} // namespace

const disk_rules& rules_for_disks() {
    static const pair_disks rules;
    return rules;
}

} // namespace lockstep::replica::pair
