#include "kernel/replica/mesh/drbd9/protocol.hpp"

#include <algorithm>
#include <utility>

#include "kernel/replica/mesh/common/disk_commands.hpp"
#include "kernel/replica/mesh/common/service.hpp"
#include "kernel/replica/mesh/common/sizes.hpp"
#include "kernel/replica/mesh/drbd9/busy_source.hpp"
#include "kernel/replica/mesh/drbd9/hearing.hpp"
#include "kernel/replica/mesh/drbd9/links.hpp"
#include "kernel/replica/mesh/drbd9/meeting.hpp"
#include "kernel/replica/mesh/drbd9/primary.hpp"
#include "kernel/replica/mesh/drbd9/proposals.hpp"
#include "kernel/replica/mesh/drbd9/resyncs.hpp"
#include "kernel/replica/mesh/drbd9/secondary.hpp"
#include "kernel/replica/mesh/drbd9/telling.hpp"
#include "kernel/replica/mesh/drbd9/transactions.hpp"

namespace lockstep::replica::mesh::drbd9 {

namespace {

bool owes_generation(const volume& target) {
    return led_set(target).generations_owed() > 0;
}

void drive_round(machinery& all) {
    resource_facts& own = facts_of(all);
    if (own.defers_outdating && is_primary(all) && !any_volume(all, owes_generation)) {
        own.owes_round = true;
        if (!is_stored(all) || !may_propose(all)) {
            return;
        }
        own.defers_outdating = false;
    }
    if (own.owes_round && may_propose(all)) {
        transaction made;
        made.ended = [&all](vote result) { facts_of(all).owes_round = result == vote::retry; };
        propose(all, nullptr, {}, std::move(made));
    }
}

bool is_lockstep_at_rest(const peer* other) {
    return !other->is_configured || (other->is_connected() && other->handshake.peer_is_lockstep() &&
                                     !other->any_volume([](const peer_volume& each) {
                                         return !each.is_client && !facts_of(each).is_even;
                                     }));
}

void judge_need(machinery& all) {
    const bool has_drbd_9 = std::ranges::any_of(all.peers, [](const peer* each) {
        return each->is_connected() && !each->handshake.peer_is_lockstep();
    });
    const bool are_all_here = std::ranges::any_of(all.peers, &peer::is_connected) &&
                              std::ranges::all_of(all.peers, is_lockstep_at_rest);
    bool& is_dispensable = facts_of(all).is_dispensable;
    is_dispensable = primaries_here(all) == 0 && !has_drbd_9 && (is_dispensable || are_all_here);
}

void look_at(volume& target) {
    judge_standing(target);
    if (!is_syncing(target)) {
        follow_size(target);
    }
    store_state(target);
    each_neighbour(target, [](peer_volume& there, const report&) { drive_resync(there); });
    lead(target);
    each_neighbour(target, [](peer_volume& there, const report&) {
        if (state::is_verify(there.state.connection) &&
            !drbd9_of(there.peer.all).can_compare(there)) {
            connect_anew(there.peer, "the verify can't go on");
        } else {
            watch(there);
        }
    });
    judge_quorum(target);
}

} // namespace

void drbd9_protocol::evaluate() {
    follow(resource_);
    judge_need(resource_);
    for (auto& [number, each] : resource_.volumes) {
        look_at(*each);
    }
}

// Each step may change the state again. The later ones then wait for the next evaluation.
void drbd9_protocol::act() {
    mesh::node& self = node_of(resource_);
    const auto when_settled = [&self](auto step, auto& subject) {
        if (!self.schedule.is_due()) {
            std::invoke(step, subject);
        }
    };
    self.fencing.drive();
    for (peer* each : resource_.peers) {
        each->each_volume([&](peer_volume& peer_device) { when_settled(tell, peer_device); });
        when_settled(reconcile, *each);
    }
    when_settled(drive_transaction, resource_);
    when_settled(drive_round, resource_);
    for (peer* each : resource_.peers) {
        when_settled(drive_link, *each);
        when_settled(drive_meeting, *each);
    }
    when_settled(drive_candidacy, resource_);
    when_settled(&pending_commands::drive, self.pending);
    when_settled(decide_service, resource_);
}

// --- commands ---

outcome drbd9_protocol::permits(operation wanted) const {
    constexpr int code_not_connected = 151;
    switch (wanted) {
        using enum operation;
    case attach_at_primary:
        return not_with_drbd_9("an attach at the Primary", "demote it first");
    case diskless_primary:
        return not_with_drbd_9("a Primary without a disk", "promote a host that has one");
    case invalidate_at_primary:
        return not_with_drbd_9("invalidate at the Primary", "demote it first");
    case new_generation:
        return refused(code_not_connected,
                       "beside DRBD 9, new-current-uuid is not possible on a used disk",
                       "it only skips the first sync there, with --clear-bitmap");
    case resize:
        return not_with_drbd_9(
            "a resize", "run Lockstep on all hosts first: see beside-drbd-9.md in the manual");
    case tentative_connect:
        return not_with_drbd_9("--tentative", "leave it out");
    case engine_restart: // the callers of these five do without, or have their own message
    case force_at_primary:
    case force_resync:
    case pass_on:
    case retry_connect:
        break;
    }
    return refused(code_invalid, {}, {});
}

outcome drbd9_protocol::check_options(const options::net_options& net) const {
    if (net.protocol != options::protocol::c) {
        return not_with_drbd_9("protocol A or B", "set protocol C");
    }
    const outcome judged = mesh::check_options(net, options::topology::mesh_with_drbd_9);
    return judged.ok ? mesh::check_options(net, options::topology::mesh) : judged;
}

outcome drbd9_protocol::check_options(const options::disk_options& disk) const {
    return mesh::check_options(disk, options::topology::mesh_with_drbd_9);
}

void drbd9_protocol::invalidate_from(peer_volume&, bool, const on_outcome& done) {
    done(not_with_drbd_9("--sync-from-peer-node-id", "leave out the option"));
}

void drbd9_protocol::invalidate_remote(peer_volume& peer_device, bool reset_bitmap,
                                       const on_outcome& done) {
    const outcome judged = can_ask_to_invalidate(peer_device, reset_bitmap);
    LOCKSTEP_CHECK(!judged.ok); // these connections have no mesh version
    done(judged);
}

void drbd9_protocol::resize(volume&, const resize_arguments&, on_outcome done) {
    done(permits(operation::resize));
}

void drbd9_protocol::skip_initial_sync(peer_volume& peer_device) {
    take_for_equal(peer_device);
}

void drbd9_protocol::volume_removed(volume& device) {
    for (peer* each : resource_.peers) {
        connect_anew(*each, "a volume was removed");
    }
    volumes.erase(device);
}

// --- connections ---

// A Lockstep peer that does not use this protocol yet switches, and reconnects.
void drbd9_protocol::start_handshake(peer& remote) {
    handshake& shake = remote.handshake;
    if (remote.is_numbered() && shake.is_tentative()) {
        remote.disconnect_at_once(permits(operation::tentative_connect).text);
    } else if (remote.is_numbered() &&
               (!shake.peer_is_lockstep() || (shake.peer_rules() & rule_is_mixed) != 0)) {
        shake.enter(handshake_phase::parameters);
        greet(remote);
        shake.exchange_settings();
    }
}

// If the Primary has no disk, the newest data could end up on Outdated disks only.
bool drbd9_protocol::may_outdate(const peer& remote) const {
    return !remote.any_volume([](const peer_volume& each) {
        return (is_primary(each) ? each.own.state.disk : each.state.peer_disk) < disk::consistent;
    });
}

bool drbd9_protocol::connection_ends(peer& remote, connection why) {
    // A peer closes the connection to restart a resync. I/O waits for its return.
    if (why == connection::broken_pipe && remote.any_volume([](const peer_volume& each) {
            return each.state.connection > connection::connected;
        })) {
        state_of(remote).reconnect.expected_until = resource_.now() + seconds(3);
    }
    facts.owes_round |= remote.is_connected() && (is_primary(remote) || is_our_leader(remote));
    if (is_our_leader(remote)) {
        lose_leader(resource_);
    }
    if (mesh::candidacy* const attempt = role_of(remote).candidacy()) {
        attempt->has_lost_peer |= remote.is_connected();
    }
    peers[remote].stage = stage::none;
    leave_transaction(remote);
    peers[remote] = {};
    return false;
}

// --- roles ---

// A DRBD 9 candidate fences before it asks anybody, and our unfence-peer would undo that.
bool drbd9_protocol::step_down(const on_outcome& done) {
    if (node_of(resource_).fencing.is_unfencing()) {
        return false;
    }
    become_secondary(resource_);
    for (auto& [number, each] : resource_.volumes) {
        state_of(*each).left_outdated.set(0);
    }
    tell_of_demotion(resource_);
    hasten_attempts(resource_);
    facts.owes_round = true;
    // The command ends when the other nodes know.
    node_of(resource_).pending.add([this, end = resource_.now() + seconds(2), done] {
        if (facts.owes_round && !has_come(resource_, end)) {
            return false;
        }
        finish_when_stored(resource_, done);
        return true;
    });
    return true;
}

// The peers are then free to follow another Primary.
void drbd9_protocol::superseded() {
    for (auto& [number, each] : resource_.volumes) {
        leave_replica_set(*each);
    }
    const bool returns = resource_.resource_options.on_suspended_primary_outdated ==
                         options::on_outdated_primary::force_secondary;
    for (peer* each : resource_.peers) {
        returns ? connect_anew(*each, "this Primary has older data")
                : mesh::stand_alone(*each, primary_is_superseded, parting::superseded);
    }
}

bool drbd9_protocol::is_confirmed(const volume& device) const {
    return drbd9::is_confirmed(device);
}

// --- disks and writes ---

// No report is sent. The quorum reads the generation in it.
report drbd9_protocol::own_report(const volume& device) const {
    return {.lineage = device.has_disk() || device.is_client ? state_of(device).lineage
                                                             : state::blank_lineage};
}

void drbd9_protocol::amend_records(format::superblock_v09& records) const {
    records.voters = 0;
    records.position = facts.is_dispensable ? state::position_unset : state::position_mixed;
}

void drbd9_protocol::disk_attached(volume&) {
    for (peer* each : resource_.peers) {
        connect_anew(*each, "a disk was attached");
    }
    hasten_attempts(resource_);
}

void drbd9_protocol::write_withheld(const app_request& write, peer_volume& peer_device) {
    if (peer_volumes[peer_device].run) {
        peer_device.peer.link.send(channel::data, peer_device.number, command::out_of_sync,
                                   wire::block_range{write.sector, write.size, 0});
    }
}

void drbd9_protocol::marks_cleared(peer_volume& peer_device, std::uint64_t sector) {
    drbd9::marks_cleared(peer_device, sector);
}

void drbd9_protocol::write_received(peer_request& write) {
    const volume& device = write.target->own;
    // DRBD 9 may send no PEER_ACK before this node has read on.
    if (open_write_list& open = node_of(device).open_writes; open.is_full()) {
        open.give_up_oldest();
        note_unlisted_writes(write.target->peer);
    }
    if (device.state.disk == disk::inconsistent) {
        spoil_substitute_reads(write);
    }
}

void drbd9_protocol::peer_ack_received(const open_write& write, peer_volume& peer_device,
                                       bool has_write) {
    if (!has_write) {
        node_of(resource_).open_writes.mark_as_missed(write, peer_device);
    }
    schedule_of(resource_).changed_if(write.is_marked);
}

// No replica set says which node has missed a write.
void drbd9_protocol::peer_missed_open_write(peer_volume& peer_device) {
    peer_volumes[peer_device].has_missed_write = true;
    schedule_of(resource_).changed_if(std::exchange(peer_volumes[peer_device].is_even, false));
}

} // namespace lockstep::replica::mesh::drbd9
