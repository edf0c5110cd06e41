#include "kernel/replica/pair/generations.hpp"

#include <memory>
#include <utility>

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/pair/control.hpp"
#include "kernel/state/attach_state.hpp"

namespace lockstep::replica {

namespace {

bool fences_disks(const volume& target) {
    return target.options.fencing == options::fencing::resource_and_stonith;
}

// The peer has what this node has, or is brought to it: no generation is due any more.
bool peer_keeps_up(const state::volume_state& before, const state::volume_state& after) {
    const bool is_back = before.connection < connection::connected &&
                         after.connection >= connection::connected &&
                         after.peer_disk >= disk::inconsistent;
    // So it is when its disk was gone, and was resynced while all was frozen. With a generation of
    // our own now the two would take each other for strangers when they part.
    const bool in_sync = after.connection >= connection::connected &&
                         after.disk == disk::up_to_date && after.peer_disk == disk::up_to_date;
    // A resync brings the peer to this generation; of a later one that would not hear.
    return is_back || in_sync || is_sync_source(after.connection);
}

void present_by_peer(volume& target, const state::volume_state& before,
                     const state::volume_state& after) {
    if (notes(at_peer(target)).uuids) {
        notes(target).effective_generation =
            state::presented_by_peer(before, after, notes(target).effective_generation,
                                     notes(at_peer(target)).uuids->current);
    }
    // With its own disk back as Outdated, and no other, it still completes nothing.
    const bool is_useless = after.disk == disk::outdated && after.peer_disk != disk::up_to_date;
    if (after.role != role::primary || (after.disk >= disk::inconsistent && !is_useless)) {
        notes(target).presented_before = 0;
    }
}

void present_by_disk(volume& target, const state::volume_state& before,
                     const state::volume_state& after) {
    const std::uint64_t own = target.disk->super.uuids.current;
    notes(target).effective_generation =
        state::presented_after_change(before, after, notes(target).effective_generation, own);
    if (!loses_data(before, after)) {
        return;
    }
    if (notes(target).unstored.current != 0) {
        notes(target).effective_generation = notes(target).unstored.before.current;
    }
    // Our detach may still be on its way through the peer, which has made a generation for us
    // already: what we go on with without our disk.
    const auto& there = notes(at_peer(target)).uuids;
    const std::uint64_t by_peer =
        there ? state::made_upon_ours(after, own, there->current, there->bitmap) : 0;
    if (by_peer != 0) {
        notes(target).presented_before = std::exchange(notes(target).effective_generation, by_peer);
    }
}

} // namespace

void generations::at_change(volume& target, const state::volume_state& before,
                            const state::volume_state& after) {
    // Demoted with errors it has told nobody that anything was written.
    notes(target).generation_is_idle &=
        after.role != role::primary || after.suspended_fencing || after.disk < disk::inconsistent;
    notes(target).new_generation_due &= !peer_keeps_up(before, after);
    present_by_peer(target, before, after);
    if (target.disk == nullptr || after.disk <= disk::attaching) {
        return;
    }
    const bool peer_was_out = target.disk->super.has(format::md_flag::peer_out_dated);
    set_flags(target, after);
    present_by_disk(target, before, after);
    go_on(target, before, after, peer_was_out);
}

void generations::set_flags(volume& target, const state::volume_state& after) const {
    auto flags = state::flags_to_store(after, state::unpack_flags(target.disk->super.flags),
                                       target.crashed_primary, fences_disks(target));
    flags.was_up_to_date &= pair_of(all_).leaving_outdated == 0;
    flags.peer_outdated &= !may_catch_up(at_peer(target));
    const bool may_differ = target.disk->bits.weight() != 0;
    target.disk->set_flags(
        state::pack(flags) |
        (may_differ ? target.disk->super.flags & format::md_flag::has_differences : 0));
}

// What is written from now on may be on this disk only.
void generations::go_on(volume& target, const state::volume_state& before,
                        const state::volume_state& after, bool peer_was_out) {
    state::volume_state known = after;
    // It is not in this volume that it writes; or it makes the generations for that itself.
    if (at_peer(target).lacks_it() || peer_of(all_).is_numbered()) {
        known.peer_role = role::unknown;
    }
    switch (state::generation_after(before, known, target.disk->generation())) {
    case state::new_generation::now:
        make_new(target);
        notes(target).generation_is_idle = state::diskless_peer_is_promoted(before, after);
        break;
    case state::new_generation::when_resumed:
        notes(target).new_generation_due = true;
        break;
    case state::new_generation::no:
        break;
    }
    // Only a Primary makes a generation when its link is lost. Without one, the in-kernel DRBD 8.4
    // would take the next connection for one of equal disks, and never get the marked blocks.
    if (peer& other = peer_of(all_); after.connection == connection::ahead &&
                                     before.role != after.role && after.role == role::secondary &&
                                     !other.handshake.peer_is_lockstep() && !other.is_numbered()) {
        marker("demoted-while-ahead-of-drbd");
        make_new(target);
        all_.defer(at_peer(target).while_connected([](peer_volume& still) {
            still.peer.reconnect("demoted while ahead of the peer: reconnecting to resync it");
        }));
    }
    const bool goes_on_without_target = fences_disks(target) && after.role == role::primary &&
                                        is_syncing(before.connection) && !peer_was_out &&
                                        target.disk->super.has(format::md_flag::peer_out_dated);
    if (goes_on_without_target) {
        // It has a base already: only that flag tells of what it writes from now on.
        store(target);
    }
    if (state::may_be_written_alone(after)) {
        note_broken_sync(target);
    }
    if (state::writes_before_sync(after, target.disk->generation())) {
        target.disk->set_generation(
            state::ahead_of_peer(target.disk->generation(), all_.world.random_number()));
        notes(target).generation_is_idle = after.suspended_fencing;
        store(target);
    }
}

void generations::store_all(const std::function<void(bool)>& done) {
    auto left = std::make_shared<std::size_t>(1);
    auto failed = std::make_shared<bool>(false);
    const auto one_less = [left, failed, done](bool stored) {
        *failed = *failed || !stored;
        if (--*left == 0) {
            done(!*failed);
        }
    };
    for (auto& [number, each] : all_.volumes) {
        if (each->has_disk()) {
            ++*left;
            each->disk->store_superblock(one_less);
        }
    }
    one_less(true);
}

void generations::make_new(volume& target) {
    // Of a disk that is being attached the generation is not known yet; it gets a new one where it
    // needs that, when it is there. So does one that has failed, which would not keep it.
    if (target.disk == nullptr || target.attaching != nullptr ||
        target.state.disk == disk::failed) {
        return;
    }
    // Such a disk completes no write alone, and DRBD 9's rules never make a newer disk the target.
    const bool was_numbered = peer_of(all_).link.rules.has_node_ids(); // the last connection
    if (was_numbered && target.state.disk == disk::inconsistent && !at_peer(target).connected()) {
        marker("inconsistent-primary-alone");
        notes(target).new_generation_due = false;
        return;
    }
    begin(target, state::new_current(target.disk->generation(), all_.world.random_number(),
                                     target.state.role));
}

void generations::begin(volume& target, const state::generation& next) {
    notes(target).new_generation_due = false;
    notes(target).generation_is_idle = false;
    local_disk& own = *target.disk;
    if (notes(target).unstored.current == 0) {
        notes(target).unstored.before = own.generation();
    }
    own.set_generation(next);
    own.store_after_peer_writes();
    notes(target).generation_covers = all_.arrivals;
    peer_writes::retry_log(target);
    notes(target).effective_generation = own.super.uuids.current;
    notes(target).unstored.current = own.super.uuids.current;
    all_.log(log_level::info, target,
             fmt::format("new current UUID {}", state::text(own.generation()).view()));
    store(target);
    all_.defer(target.while_present([](const volume& found) {
        // By then the state change that began this generation has marked the unanswered writes.
        if (found.disk != nullptr) {
            found.disk->empty_log_if_unchanged();
        }
    }));
    if (at_peer(target).connected()) {
        pair_of(all_).states.send_uuids(at_peer(target));
    }
}

void generations::make_due() {
    for (auto& [number, each] : all_.volumes) {
        if (notes(*each).new_generation_due) {
            make_new(*each);
        }
    }
}

void generations::store(volume& target, std::function<void(bool)> done) {
    ++notes(target).generation_stores;
    const auto note_end = target.while_present([this](volume& found, bool stored) {
        pair::volume_facts& own = notes(found);
        --own.generation_stores;
        found.retry_overlaps |= !found.peer_waiting_overlap.empty(); // a generation_probe
        if (stored && own.generation_stores == 0 && own.unstored.current != 0) {
            if (state::identity(own.effective_generation) ==
                state::identity(own.unstored.before.current)) {
                own.effective_generation =
                    own.unstored.current; // the disk was lost after the store
            }
            own.unstored.current = 0;
        }
        all_.writes.gate_moved();
    });
    target.disk->store_superblock([note_end, done = std::move(done)](bool stored) {
        note_end(stored);
        done(stored);
    });
}

void generations::note_broken_sync(volume& target) {
    if (target.has_disk() && target.disk->sync_is_unbroken()) {
        target.disk->set_sync_unbroken(false);
        store(target);
    }
}

} // namespace lockstep::replica
