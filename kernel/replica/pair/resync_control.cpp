#include "kernel/replica/pair/resync_control.hpp"

#include <utility>

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

namespace {

constexpr std::uint32_t flags_of_good_disk =
    format::md_flag::consistent | format::md_flag::was_up_to_date;

// The peer has ended this resync before us, and made a generation since.
bool goes_on_from(const wire::uuids& peer, const state::generation& ended) {
    return state::identity(peer.bitmap) == state::identity(ended.current) &&
           state::identity(peer.history1) == state::identity(ended.history[0]);
}

} // namespace

resync_control::resync_control(peer& with) : peer_(with), all_(with.all) {}

// A target of DRBD 9 does not wait for its source: it could have ended before we have begun.
void resync_control::hold_requests(peer_volume& target, bool holds) {
    holds &= peer_.is_numbered();
    if (std::exchange(notes(target).numbered.holds_data, holds) != holds) {
        holds ? peer_.link.hold_data() : peer_.link.release_data();
    }
}

void store_full_sync(volume& target, const on_stored& done) {
    target.disk->set_flags(target.disk->super.flags | format::md_flag::full_sync);
    const auto disk_of = [&all = target.context, number = target.number] {
        const volume* const found = all.find(number);
        return found != nullptr ? found->disk.get() : nullptr;
    };
    target.disk->bits.set_all();
    target.disk->bits.mark_all_dirty();
    target.disk->store_superblock([disk_of, done](bool) {
        if (disk_of() == nullptr) {
            done(false);
            return;
        }
        disk_of()->store_bitmap([disk_of, done](bool stored) {
            if (local_disk* const own = stored ? disk_of() : nullptr) {
                own->set_flags(own->super.flags & ~format::md_flag::full_sync);
            }
            done(stored && disk_of() != nullptr);
        });
    });
}

void resync_control::prepare_full_sync(peer_volume& target, bool as_source) {
    if (target.own.disk == nullptr) {
        return;
    }
    local_disk& own = *target.own.disk;
    notes(target).marked_by_command = as_source && target.own.state.role != role::primary &&
                                      own.generation().bitmap == 0 && own.bits.weight() == 0;
    store_full_sync(target.own, target.in_this_run([this, as_source](peer_volume& found,
                                                                     bool stored) {
        if (stored && as_source && found.state.connection == connection::starting_sync_s) {
            start_source(found);
        } else if (stored && !as_source && found.state.connection == connection::starting_sync_t) {
            force_state(found, change_to(connection::wf_sync_uuid));
        }
    }));
}

void resync_control::start_source(peer_volume& target) {
    if (target.run.helper_running || is_resync_running(target.state.connection)) {
        return;
    }
    target.reset_run();
    target.run.helper_running = true;
    hold_requests(target, target.state.connection != connection::ahead);
    all_.helpers.call_for_volume("before-resync-source", target.own,
                                 target.in_this_run([this](peer_volume& found, int code) {
                                     begin_source_when_answered(found, code);
                                 }));
}

void resync_control::begin_source_when_answered(peer_volume& target, int code) {
    pair_of(all_).commands.when_answered(
        target.in_this_run([this, code](peer_volume& found) { begin_source(found, code); }));
}

void resync_control::begin_source(peer_volume& target, int code) {
    if (!target.run.helper_running) {
        return;
    }
    // The target takes our generation. If we lost that, its Inconsistent disk would be the newer
    // one.
    if (peer_.is_numbered() && notes(target.own).unstored.current != 0) {
        marker("generation-unstored-at-resync");
        pair_of(all_).generations.store(
            target.own, target.in_this_run([this, code](peer_volume& found, bool stored) {
                if (stored) {
                    begin_source_when_answered(found, code);
                }
            }));
        return;
    }
    target.run.helper_running = false;
    if (!handler_allows_resync(code, true)) {
        peer_.disconnect_at_once(fmt::format("before-resync-source handler returned {}", code));
        return;
    }
    if (target.own.state.disk == disk::inconsistent) {
        // As source it would be UpToDate, and overwrite what only the peer has.
        peer_.reconnect(
            "the local disk had an I/O error before its resync: reconnecting to compare the disks");
        return;
    }
    const bool unannounced = target.state.connection == connection::connected;
    if (unannounced && target.state.peer_disk != disk::up_to_date &&
        peer_.handshake.peer_is_lockstep()) {
        peer_.reconnect(
            "the peer has missed writes since the device grew: reconnecting to compare the disks");
        return;
    }
    const auto judged =
        request_state(target, change_to(connection::sync_source).with_peer(disk::inconsistent));
    if (judged < verdict::success) {
        peer_.protocol_error(state::text(judged));
        return;
    }
    all_.checkpoints.note_full_resync(target);
    peer_.resync.started(target);
    run_notes(target).unannounced = unannounced;
    // Our STATE makes the peer Inconsistent, even if our disk fails before the peer has read it.
    notes(target).is_behind |= unannounced && peer_.is_numbered();
    hold_requests(target, false);
    if (local_disk& own = *target.own.disk; peer_.is_numbered() && own.generation().bitmap == 0) {
        own.set_generation(state::ahead_of_peer(own.generation(), all_.world.random_number()));
        pair_of(all_).generations.store(target.own);
    }
    if (peer_.link.rules.version < 96) {
        send_sync_uuid(target);
    }
}

void resync_control::send_sync_uuid(peer_volume& target) {
    if (target.own.disk == nullptr) {
        return;
    }
    const state::generation before = target.own.disk->generation();
    auto start = state::start_sync_source(before, all_.world.random_number());
    if (notes(target).uuids) {
        start.own = state::remembering_target(
            before, start.own, notes(target).uuids->current,
            (notes(target).uuids->flags & wire::uuid_flag::inconsistent) != 0);
    }
    target.own.disk->set_generation(start.own);
    target.own.disk->set_sync_unbroken(is_sync_source(target.state.connection));
    all_.log(log_level::info, target,
             fmt::format("updated sync UUID {}", state::text(start.own).view()));
    pair_of(all_).generations.store(
        target.own, target.in_this_run([uuid = start.sync_uuid](peer_volume& found, bool stored) {
            if (stored) {
                found.peer.link.send(channel::data, found.number, wire::command::sync_uuid,
                                     wire::sync_uuid{uuid});
            }
        }));
}

void resync_control::sync_uuid_received(peer_volume& target, std::uint64_t sync_uuid) {
    // It may come in one piece with the STATE that has ended the negotiation.
    pair_of(all_).sizes.resync_after_negotiation(target, target.whole_state());
    const bool source_too = target.state.connection == connection::wf_bitmap_s ||
                            is_sync_source(target.state.connection);
    if (source_too) {
        // Both attached their disks at once, and each compared with what the other had said before.
        peer_.reconnect("both nodes became sync source");
        return;
    }
    if (target.state.connection == connection::starting_sync_t) {
        notes(target).early_sync_uuid = sync_uuid; // at_change() takes it up
        return;
    }
    if (pair_of(all_).commands.asks_for_sync(target.own)) {
        // The peer has agreed already: its answer comes by the other channel.
        pair_of(all_).commands.when_answered(target.in_this_run(
            [this, sync_uuid](peer_volume& found) { sync_uuid_received(found, sync_uuid); }));
        return;
    }
    const bool waited_for = target.state.connection == connection::wf_sync_uuid ||
                            target.state.connection == connection::behind;
    if (target.state.connection == connection::connected &&
        target.own.state.disk == disk::inconsistent) {
        peer_.reconnect("the peer started a resync before it knew of the local I/O error: "
                        "reconnecting to compare the disks");
        return;
    }
    if (target.state.connection == connection::wf_bitmap_t && peer_.handshake.peer_is_lockstep()) {
        marker("full-sync-meets-bitmap-target");
        peer_.reconnect("the peer started a resync without its bitmap: reconnecting to compare the "
                        "disks");
        return;
    }
    if (!waited_for || target.own.disk == nullptr) {
        all_.log(log_level::info, target, "unexpected SYNC_UUID ignored");
        return;
    }
    if (target.run.helper_running) {
        return;
    }
    target.reset_run();
    target.run.helper_running = true;
    const auto handler_ended = [this, sync_uuid](peer_volume& found, int code) {
        if (!std::exchange(found.run.helper_running, false)) {
            return;
        }
        handler_allows_resync(code, false)
            ? start_target(found, sync_uuid)
            : peer_.disconnect_at_once(fmt::format(
                  "before-resync-target handler returned {}, dropping connection.", code));
    };
    all_.helpers.call_for_volume("before-resync-target", target.own,
                                 target.in_this_run(handler_ended));
}

void resync_control::start_target(peer_volume& target, std::uint64_t sync_uuid) {
    if (target.own.disk == nullptr) {
        return;
    }
    const auto as_target = peer_.is_numbered() ? state::as_numbered_target : state::adopt_sync_uuid;
    target.own.disk->set_generation(
        as_target(target.own.disk->generation(), sync_uuid, target.own.state.role));
    // Only Inconsistent may be found after a crash from here on, so that is stored first.
    const auto judged =
        request_state(target, change_to(connection::sync_target).with(disk::inconsistent));
    if (judged < verdict::success) {
        peer_.protocol_error(state::text(judged));
        return;
    }
    all_.checkpoints.note_full_resync(target);
    peer_.resync.started(target);
    target.run.helper_running = true;
    // The source forgets a bit when it is told that the block is written, which is not yet durable:
    // until it is, our own bitmap has to know, so what the exchange has marked is stored first.
    target.run.stored_sets = target.bits().sets();
    target.own.disk->store_bitmap(target.in_this_run([](peer_volume& found, bool) {
        found.own.disk->store_superblock(found.in_this_run([](peer_volume& again, bool) {
            again.run.helper_running = false;
            again.peer.resync.tick(again);
        }));
    }));
}

// It has said that it has all, and says it no second time; our disk is lost before our own end.
void resync_control::believe_target(peer_volume& target) {
    if (notes(target).uuids && target.own.disk != nullptr &&
        target.own.state.role != role::primary &&
        goes_on_from(*notes(target).uuids,
                     state::finish_sync_source(target.own.disk->generation()))) {
        notes(target.own).effective_generation = notes(target).uuids->current;
    }
    all_.defer(target.while_connected([](peer_volume& found) {
        if (found.state.connection == connection::connected &&
            found.state.peer_disk == disk::inconsistent) {
            notes(found).is_behind = false;
            force_state(found, state_change{}.with_peer(disk::up_to_date));
        }
    }));
}

// A block that nothing here is about to settle the target does not know of: it had refused a write
// before it had its disk, and we heard of that when the bitmaps were exchanged. The next handshake
// finds it.
void resync_control::finish_if_settled(peer_volume& target) {
    if (!run_notes(target).ended_there || target.own.disk == nullptr) {
        return;
    }
    if (target.bits().weight() <= target.run.failed_bits) {
        peer_.resync.finish(target);
        return;
    }
    if (!peer_.sent.is_settling(target.own)) {
        // The marks of a part that was added since are no changes of ours.
        if (target.bits().any_in(0, target.run.device_bits * bitmap::sectors_per_bit)) {
            pair_of(all_).generations.note_broken_sync(target.own);
        }
        connect_anew(target);
    }
}

// If we know of no block that has failed, it has taken a late refusal of an earlier run for an
// answer.
void resync_control::target_gave_up(peer_volume& target) {
    if (target.run.failed_bits > 0) {
        peer_.resync.finish(target); // it has all the blocks that could be copied
    } else if (run_notes(target).was_asked) {
        connect_anew(target);
    }
}

void resync_control::connect_anew(peer_volume& target) {
    all_.defer(target.in_this_run([this](peer_volume&) {
        peer_.reconnect("the peer has ended the resync, and still lacks some blocks");
    }));
}

void resync_control::overtaken(peer_volume& target) {
    target.run.failed_bits = 0;
    finished(target);
}

void resync_control::finished(peer_volume& target) {
    const bool was_target = is_sync_target(target.state.connection);
    if (target.own.disk == nullptr) {
        return;
    }
    if (run_notes(target).ended_there && target.bits().weight() == 0) {
        // Both have all: a refusal that came late was of the disk that the peer had before.
        target.run.failed_bits = 0;
    }
    local_disk& own = *target.own.disk;
    if (run_notes(target).ended_there && own.bits.bits() > target.run.device_bits &&
        own.bits.weight() > target.run.failed_bits) {
        finish_if_settled(target); // the device has grown since, and the peer waits for that part
        return;
    }
    if (was_target && own.bits.weight() > target.run.failed_bits) {
        peer_.resync.tick(target); // a write has failed here meanwhile: its blocks are fetched, too
        return;
    }
    const auto go_on = [this, ours = own.generation(), theirs = notes(target).uuids,
                        so_far = target.run, pair_so_far = run_notes(target)](peer_volume& again) {
        again.own.disk->set_generation(ours);
        again.own.disk->set_flags(
            (again.own.disk->super.flags & ~flags_of_good_disk) |
            (again.own.crashed_primary ? format::md_flag::crashed_primary : 0));
        notes(again).uuids = theirs;
        again.run = so_far;
        run_notes(again) = pair_so_far;
        peer_.resync.tick(again);
    };
    peer_.resync.log_end(target);
    state_change wanted = change_to(connection::connected);
    if (target.run.failed_bits > 0) {
        all_.log(log_level::error, target,
                 fmt::format("            {} failed blocks", target.run.failed_bits));
        wanted = was_target ? wanted.with(disk::inconsistent).with_peer(disk::up_to_date)
                            : wanted.with(disk::up_to_date).with_peer(disk::inconsistent);
    } else {
        wanted = wanted.with(disk::up_to_date).with_peer(disk::up_to_date);
        if (was_target && notes(target).uuids) {
            const wire::uuids& peer = *notes(target).uuids;
            own.set_generation(state::finish_sync_target(own.generation(), generation_in(peer),
                                                         target.own.state.role));
        } else if (!was_target) {
            own.set_generation(state::finish_sync_source(own.generation()));
        }
        if (notes(target).uuids && !goes_on_from(*notes(target).uuids, own.generation())) {
            notes(target).uuids = with_generation(own.generation(), *notes(target).uuids);
        }
        all_.log(log_level::info, target,
                 fmt::format("updated UUIDs {}", state::text(own.generation()).view()));
    }
    const bool complete = target.run.failed_bits == 0;
    // As a source it has stayed UpToDate; now another disk has all.
    const bool is_spoiled = complete && run_notes(target).own_error && own.bits.weight() > 0;
    target.reset_run();
    target.run.finishing = was_target; // until it is stored
    const auto take = [this, wanted, was_target, complete, is_spoiled, go_on](peer_volume& found,
                                                                              bool stored) {
        if (!stored || !is_resync_running(found.state.connection)) {
            return;
        }
        if (was_target && complete && found.bits().weight() > 0) {
            go_on(found); // likewise
            return;
        }
        found.reset_run();
        force_state(found, wanted);
        if (was_target) {
            all_.helpers.call_for_volume("after-resync-target", found.own, {});
        } else if (is_spoiled) {
            force_state(found, change_to(disk::inconsistent));
        } else if (complete) {
            pair_of(all_).fencing.resync_finished();
        }
    };
    if (!was_target) {
        target.in_this_run(take)(true);
        return;
    }
    // What was copied is durable before the metadata says that this disk is good, and that before
    // the peer hears it: it may give up its own copy at once.
    own.store_bitmap(target.in_this_run([take, complete](peer_volume& found, bool stored) {
        if (!stored) {
            return;
        }
        if (complete && found.bits().weight() == 0) {
            // A good disk that still tells of an old crash could be the source after the next.
            found.own.disk->set_flags((found.own.disk->super.flags | flags_of_good_disk) &
                                      ~format::md_flag::crashed_primary);
        }
        found.own.disk->store_superblock(found.in_this_run(take));
    }));
}

void resync_control::all_copied(peer_volume& target) {
    peer_.keepalive.ping(target.in_this_run([this](peer_volume& found, bool answered) {
        if (std::exchange(found.run.finishing, false) && answered &&
            is_resync_running(found.state.connection)) {
            finished(found);
        }
    }));
}

void resync_control::at_change(peer_volume& target, const state::volume_state& before,
                               const state::volume_state& after) {
    const bool ends = is_syncing(before.connection) && !is_syncing(after.connection);
    if (ends && run_notes(target).ended_there && after.disk < disk::inconsistent) {
        believe_target(target);
    }
    peer_.resync.at_change(target, before, after);
    if (after.connection == connection::starting_sync_s) {
        hold_requests(target, true);
    }
    if (after.connection == connection::wf_sync_uuid && notes(target).early_sync_uuid) {
        all_.defer(target.while_present([this](peer_volume& found) {
            if (const auto uuid = std::exchange(notes(found).early_sync_uuid, std::nullopt)) {
                sync_uuid_received(found, *uuid);
            }
        }));
    }
}

} // namespace lockstep::replica
