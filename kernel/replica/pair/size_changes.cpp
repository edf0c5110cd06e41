#include "kernel/replica/pair/size_changes.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "kernel/replica/core/disk/logical_block.hpp"
#include "kernel/replica/core/disk/volume_size.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

namespace {

// What is frozen holds the activity log until the peer has it: before the two are connected neither
// the device nor its metadata can change.
bool is_held(const peer_volume& target) {
    const volume& own = target.own;
    return target.state.connection == connection::wf_report_params && own.state.suspended() &&
           own.disk != nullptr && own.disk->log_is_held();
}

state::size_facts facts_of(const peer_volume& target) {
    state::size_facts facts;
    if (target.own.has_disk(disk::negotiating)) {
        const local_disk& own = *target.own.disk;
        facts.own_disk = is_held(target) ? target.own.size_sectors : own.layout.data_sectors_max;
        facts.last_agreed = own.super.la_size_sectors;
    }
    facts.peer_disk = notes(target).sizes ? notes(target).sizes->disk : 0;
    facts.user = target.own.options.size_sectors;
    return facts;
}

std::string_view obstacle_to_new_size(const peer_volume& target) {
    const connection now = target.state.connection;
    if (now == connection::wf_bitmap_s || now == connection::wf_bitmap_t) {
        marker("resize-during-bitmap-exchange");
        return "the size changes while bitmaps of the old one are exchanged";
    }
    // The target may have ended this resync already, and would wait for one of the new part.
    // With DRBD 9's protocol it may also end the resync while it grows, and become a source too.
    if (is_sync_source(now) && (run_notes(target).was_asked || target.peer.is_numbered()) &&
        target.state.peer_role != role::primary) {
        marker("growth-during-requested-resync");
        return "the size changes during a resync: reconnecting to restart it";
    }
    return is_verify(now) ? "the size changes during a verify, where no resync can begin" : "";
}

state::sizes_decision decision_on(const peer_volume& target, const wire::sizes& sizes,
                                  bool backing_changed) {
    state::sizes_situation at;
    at.now = target.whole_state();
    at.own = facts_of(target);
    at.device = target.own.size_sectors;
    at.backing_changed = backing_changed;
    at.resize_pending = notes(target).resize_pending;
    at.has_asked = notes(target).size_asked;
    at.last_sent = notes(target).last_size_sent;
    at.last_received = notes(target).sizes ? notes(target).sizes->current : 0;
    return state::on_sizes(at, {.disk = sizes.disk,
                                .user = sizes.user,
                                .current = sizes.current,
                                .forced = (sizes.flags & wire::size_flag::forced) != 0,
                                .no_resync = (sizes.flags & wire::size_flag::no_resync) != 0});
}

// The node that has decided first is followed: a demotion asks nobody, so that by the roles each
// could wait for the other.
bool is_source_of_new_part(const peer_volume& target) {
    if (target.peer.is_numbered()) {
        return notes(target).numbered.is_source_of_new_part.value_or(state::is_source_after_grow(
            target.whole_state(), pair_of(target.peer.all).connecting.is_initiator()));
    }
    return (notes(target).sizes &&
            (notes(target).sizes->flags & wire::size_flag::awaits_resync) != 0) ||
           state::is_source_after_grow(target.whole_state(), target.peer.link.resolve_conflicts);
}

bool becomes_target_of_new_part(const peer_volume& target) {
    return target.state.connection == connection::connected &&
           !state::one_disk_is_behind(target.whole_state()) && !is_source_of_new_part(target);
}

std::uint16_t flags_of(const resize_arguments& arguments) {
    return (arguments.assume_clean ? wire::size_flag::no_resync : 0) |
           (arguments.assume_peer_has_space ? wire::size_flag::forced : 0);
}

} // namespace

void size_changes::send(peer_volume& target, std::uint64_t current_sectors, std::uint16_t flags) {
    wire::sizes out;
    const auto facts = facts_of(target);
    out.disk = facts.own_disk == 0 || is_held(target) ? facts.own_disk : capacity_now(target.own);
    notes(target).capacity_sent = out.disk;
    out.user = facts.own_disk != 0 ? target.own.options.size_sectors : 0;
    out.current = current_sectors;
    out.max_request_bytes = target.peer.link.rules.data_bytes();
    out.flags = flags;
    const std::uint32_t block = target.own.logical_block_bytes;
    out.limits.logical_block = block;
    out.limits.physical_block = std::max<std::uint32_t>(block, 4096);
    out.limits.io_min = block;
    out.limits.discard_enabled =
        target.own.disk != nullptr && target.own.disk->frees_space() ? 1 : 0;
    notes(target).last_size_sent = current_sectors;
    target.peer.link.send(channel::data, target.number, wire::command::sizes, out);
}

void size_changes::thawed(peer_volume& target) {
    if (target.connected() && target.state.peer_disk < disk::negotiating &&
        target.own.has_disk(disk::negotiating) && target.own.move == nullptr &&
        capacity_now(target.own) > notes(target).capacity_sent) {
        send(target, target.own.size_sectors, 0);
    }
}

bool size_changes::may_grow(const peer_volume& target) const {
    const auto facts = facts_of(target);
    return facts.own_disk != 0 && !is_held(target) &&
           capacity_now(target.own) > target.own.size_sectors;
}

// What a resize or a new SIZES starts from: the devices as they are now.
void size_changes::received(peer_volume& target, const wire::sizes& sizes) {
    if (target.own.move != nullptr) {
        target.own.move->afterwards =
            target.while_connected([this, sizes](peer_volume& found) { received(found, sizes); });
        all_.moves.stop_reading(target.own);
        return;
    }
    if ((sizes.flags & wire::size_flag::awaits_resync) != 0 &&
        target.state.connection == connection::wf_sync_uuid) {
        // Two resizes have crossed, and a node was demoted between the two decisions.
        peer_of(all_).reconnect("both nodes became sync target");
        return;
    }
    const auto measured = target.own.has_disk(disk::negotiating)
                              ? all_.world.measure_disk(target.number)
                              : std::optional<disk_properties>();
    if (!measured) {
        agree_with_peer(target, sizes, false);
        return;
    }
    const auto layout = layout_on(target.own, *measured, target.own.disk->layout.striping);
    if (!layout) {
        all_.log(log_level::error, target, layout.error().text());
        agree_with_peer(target, sizes, false);
        return;
    }
    // A disk that was attached since tells its size when it is compared.
    const bool told = target.state.connection == connection::wf_report_params &&
                      target.own.state.disk > disk::negotiating;
    if (told && is_held(target) && notes(target).capacity_sent == target.own.size_sectors &&
        decision_on(target, sizes, false).device == target.own.size_sectors) {
        if (layout->data_sectors_max > target.own.size_sectors) {
            all_.log(log_level::notice, target,
                     "the device does not grow while I/O is frozen: resize it afterwards");
        }
        agree_with_peer(target, sizes, false);
        return;
    }
    if (told && layout->data_sectors_max > notes(target).capacity_sent) {
        peer_of(all_).reconnect("our disk has grown meanwhile");
        return;
    }
    const bool grown = measured->data_sectors != target.own.disk->properties.data_sectors;
    const bool keeps_all = *layout == target.own.disk->layout &&
                           decision_on(target, sizes, grown).device == target.own.size_sectors;
    if (keeps_all) {
        agree_with_peer(target, sizes, grown);
        return;
    }
    const std::uint64_t serial = target.peer.link.serial;
    all_.moves.begin(target.own, *measured, *layout,
                     [this, &peer = target.peer, number = target.number, sizes, grown,
                      serial](const result<>& moved) {
                         peer_volume& found = *peer.find(number);
                         if (!peer.link.up || peer.link.serial != serial) {
                             all_.moves.end(found.own);
                             return;
                         }
                         if (!moved) {
                             all_.moves.end(found.own);
                             peer_of(all_).reconnect("the size could not be agreed upon: " +
                                                     moved.error().what);
                             return;
                         }
                         agree_with_peer(found, sizes, grown);
                     });
    all_.moves.stop_reading(target.own);
}

// With a move under way it is ended here.
void size_changes::agree_with_peer(peer_volume& target, const wire::sizes& sizes,
                                   bool grown_backing) {
    const auto decision = decision_on(target, sizes, grown_backing);
    const bool no_resync = (sizes.flags & wire::size_flag::no_resync) != 0;
    notes(target).sizes = sizes;
    if (decision.refusal != state::sizes_refusal::none) {
        all_.moves.end(target.own);
        peer_of(all_).disconnect_at_once(
            fmt::format("{} {}", state::text(decision.refusal), state::remedy(decision.refusal)));
        return;
    }
    if (target.own.disk == nullptr) {
        agree_on_block(target, notes(target).sizes, role::primary, target.state.connection);
    }
    notes(target.own).before_peer = {
        target.own.has_disk(disk::negotiating) ? 0 : target.own.size_sectors,
        target.own.options.size_sectors};
    target.own.options.size_sectors = decision.user;
    if (decision.device == target.own.size_sectors) {
        answer_peer(target, decision, no_resync);
        all_.moves.end(target.own);
        return;
    }
    if (const std::string_view why = obstacle_to_new_size(target); !why.empty()) {
        all_.moves.end(target.own);
        target.peer.reconnect(why);
        return;
    }
    const std::uint64_t serial = target.peer.link.serial;
    if (!target.connected() && !no_resync && decision.device > target.own.size_sectors) {
        notes(target).numbered.new_part_bits =
            (decision.device + bitmap::sectors_per_bit - 1) / bitmap::sectors_per_bit -
            target.own.size_sectors / bitmap::sectors_per_bit;
    }
    set_size(target.own, decision.device, no_resync,
             [this, &peer = target.peer, number = target.number, decision, no_resync,
              serial](bool stored) {
                 peer_volume& found = *peer.find(number);
                 if (peer.link.up && peer.link.serial == serial) {
                     if (!stored) {
                         peer_of(all_).reconnect("the new size could not be stored");
                     } else {
                         answer_peer(found, decision, no_resync);
                     }
                 }
                 all_.moves.end(found.own);
             });
}

void size_changes::peer_is_refused(volume& target) {
    if (target.has_disk(disk::negotiating) || notes(target).before_peer.device == 0) {
        return;
    }
    target.options.size_sectors = notes(target).before_peer.asked;
    if (target.size_sectors != notes(target).before_peer.device) {
        announce_size(target, notes(target).before_peer.device);
    }
}

void size_changes::answer_peer(peer_volume& target, const state::sizes_decision& decision,
                               bool no_resync) {
    notes(target).resize_pending = false;
    if (std::exchange(notes(target).size_asked, false)) {
        all_.writes.state_moved(target.own);
    }
    if (decision.reply) {
        const bool awaits = decision.resync_new_part && target.peer.handshake.peer_is_lockstep() &&
                            becomes_target_of_new_part(target);
        std::uint16_t flags = no_resync ? wire::size_flag::no_resync : 0;
        flags |= awaits ? wire::size_flag::awaits_resync : 0;
        send(target, target.own.size_sectors, flags);
    }
    if (decision.resync_new_part) {
        resync_new_part(target);
    }
    notes(target).grow_after_negotiation |= decision.resync_later;
    if (notes(target).handshake_due) {
        pair_of(target.peer.all).handshake.send_generation(target);
    }
}

// That disk lacks more than the new part, and only the other one's bitmap says what.
void size_changes::resync_what_is_behind(peer_volume& target) {
    const bool has_errors =
        std::min(target.own.state.disk, target.state.peer_disk) == disk::inconsistent;
    if (!has_errors || !target.peer.handshake.peer_is_lockstep()) {
        peer_of(all_).reconnect(
            "the device has grown while a disk is out of sync: reconnecting to compare the disks");
    } else if (target.own.state.disk == disk::up_to_date) {
        force_state(target, change_to(connection::wf_bitmap_s));
        // By these the peer finds that it is the target.
        pair_of(all_).states.send_uuids(target);
        pair_of(all_).states.send_state(target);
    }
}

void size_changes::resync_after_negotiation(peer_volume& target, const state::volume_state& now) {
    const bool both_there = now.disk > disk::negotiating && now.peer_disk > disk::negotiating;
    if (both_there && std::exchange(notes(target).grow_after_negotiation, false) &&
        now.connection == connection::connected) {
        resync_new_part(target);
    }
}

void size_changes::resync_new_part(peer_volume& target) {
    if (target.state.connection != connection::connected) {
        return;
    }
    if (state::one_disk_is_behind(target.whole_state())) {
        resync_what_is_behind(target);
        return;
    }
    if (is_source_of_new_part(target)) {
        pair_of(target.peer.all).resyncs.start_source(target);
    } else {
        force_state(target, change_to(connection::wf_sync_uuid));
    }
}

// From here on the peer changes no role with our leave; and what we have agreed to before it has
// heard when it answers the PING.
void size_changes::resize(volume& target, const disk_properties& properties,
                          const resize_arguments& arguments, on_outcome done) {
    constexpr auto busy = static_cast<int>(state::size_error::resize_during_resync);
    if (target.move != nullptr || target.resizing) {
        done(refused(busy, "another resize is under way", "wait until it has ended"));
        return;
    }
    if (pair_of(all_).commands.asks_for_role()) {
        done(refused(busy, "a change of roles is under way", "wait until it has ended"));
        return;
    }
    target.resizing = true;
    const auto ended = [this, number = target.number, done = std::move(done)](outcome result) {
        if (volume* found = all_.find(number)) {
            found->resizing = false;
        }
        pair_of(all_).resizes.end(number);
        done(std::move(result));
    };
    if (!at_peer(target).connected()) {
        resize_now(target, properties, arguments, ended);
        return;
    }
    const auto go_on = [this, number = target.number, properties, arguments, ended] {
        all_.defer([this, number, properties, arguments, ended] {
            if (volume* found = all_.find(number)) {
                // The disk may have grown again meanwhile, and its metadata have followed.
                resize_now(*found, all_.world.measure_disk(number).value_or(properties), arguments,
                           ended);
            } else {
                ended(refused(busy, "the volume is gone", {}));
            }
        });
    };
    if (!peer_of(all_).is_numbered()) {
        peer_of(all_).keepalive.ping([go_on](bool) { go_on(); });
        return;
    }
    pair_of(all_).resizes.ask(target.number, arguments.size_sectors, flags_of(arguments),
                              [this, go_on, ended](bool agreed) {
                                  if (agreed) {
                                      go_on();
                                      return;
                                  }
                                  all_.defer([ended] {
                                      ended(refused(busy, "the peer has not agreed to a resize",
                                                    "wait until both are connected and in sync"));
                                  });
                              });
}

void size_changes::resize_now(volume& target, const disk_properties& properties,
                              const resize_arguments& arguments, on_outcome done) {
    if (!target.has_disk()) {
        done(refused(138, "Device does not have a disk-config", "attach the disk first"));
        return;
    }
    if (target.move != nullptr) {
        done(refused(static_cast<int>(state::size_error::resize_during_resync),
                     "another resize is under way", "wait until it has ended"));
        return;
    }
    const auto layout = layout_on(target, properties, target.disk->layout.striping);
    if (!layout) {
        done(refused(layout.error()));
        return;
    }
    auto facts = facts_of(at_peer(target));
    facts.own_disk = layout->data_sectors_max;
    facts.user = arguments.size_sectors;
    facts.assume_peer_has_space = arguments.assume_peer_has_space;
    state::resize_request request;
    request.assume_clean = arguments.assume_clean;
    auto problem = state::check_resize(at_peer(target).whole_state(), facts, request,
                                       peer_of(all_).link.rules.version);
    // Without another size nothing would tell that the disk has become too small.
    const bool truncates = layout->data_sectors_max < target.disk->super.la_size_sectors &&
                           state::agreed_size(facts) > layout->data_sectors_max;
    if (problem == state::size_error::none && truncates) {
        problem = state::size_error::disk_too_small;
    }
    if (problem == state::size_error::none && pair_of(all_).commands.asks_for_sync(target)) {
        problem = state::size_error::resize_during_resync;
    }
    if (problem != state::size_error::none) {
        done(refused(error_of(problem)));
        return;
    }
    if (*layout == target.disk->layout && state::agreed_size(facts) == target.size_sectors) {
        target.disk->properties = properties;
        target.options.size_sectors = arguments.size_sectors;
        tell_peer(at_peer(target), arguments, false);
        done({});
        return;
    }
    all_.moves.begin(
        target, properties, *layout,
        [this, number = target.number, arguments, done = std::move(done)](const result<>& moved) {
            volume& found = *all_.find(number);
            if (!moved) {
                all_.moves.end(found);
                done(refused(moved.error()));
                return;
            }
            resize_held(found, arguments, done);
        });
}

// The metadata is where it belongs, and nothing is in flight.
void size_changes::resize_held(volume& target, const resize_arguments& arguments, on_outcome done) {
    if (at_peer(target).state.connection > connection::connected) {
        // Begun while it drained.
        all_.moves.end(target);
        done(refused(error_of(state::size_error::resize_during_resync)));
        return;
    }
    target.options.size_sectors = arguments.size_sectors;
    auto facts = facts_of(at_peer(target));
    facts.assume_peer_has_space = arguments.assume_peer_has_space;
    const std::uint64_t wanted = state::agreed_size(facts);
    if (wanted == target.size_sectors) {
        tell_peer(at_peer(target), arguments, false);
        all_.moves.end(target);
        done({});
        return;
    }
    const bool grew = wanted > target.size_sectors;
    set_size(target, wanted, arguments.assume_clean,
             [this, number = target.number, arguments, grew, done = std::move(done)](bool stored) {
                 volume& found = *all_.find(number);
                 if (stored) {
                     tell_peer(at_peer(found), arguments, grew);
                 }
                 all_.moves.end(found);
                 done(stored ? outcome{}
                             : refused(format::attach_error::md_io,
                                       "the new size could not be stored", "look at the log"));
             });
}

void size_changes::tell_peer(peer_volume& target, const resize_arguments& arguments, bool grew) {
    if (!target.connected()) {
        if (target.peer.link.up && !target.peer.handshake.before_parameters() &&
            target.may_be_answered()) {
            // It goes by the SIZES that we sent before.
            target.peer.sent.connect_again("the device was resized during the handshake");
        }
        return;
    }
    if (target.peer.is_numbered()) {
        if (!pair_of(target.peer.all).resizes.commit(target)) {
            target.peer.sent.connect_again("the size changed during the handshake");
        } else if (grew && !arguments.assume_clean &&
                   target.state.peer_disk >= disk::inconsistent) {
            resync_new_part(target);
        }
        return;
    }
    notes(target).resize_pending |= grew; // or by one before, which is not answered yet
    notes(target).size_asked = true;
    send(target, 0, flags_of(arguments));
}

} // namespace lockstep::replica
