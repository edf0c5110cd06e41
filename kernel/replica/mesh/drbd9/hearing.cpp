#include "kernel/replica/mesh/drbd9/hearing.hpp"

#include <utility>

#include "kernel/replica/core/peer/arrival.hpp"
#include "kernel/replica/mesh/drbd9/busy_source.hpp"
#include "kernel/replica/mesh/drbd9/comparison.hpp"
#include "kernel/replica/mesh/drbd9/links.hpp"
#include "kernel/replica/mesh/drbd9/meeting.hpp"
#include "kernel/replica/mesh/drbd9/proposals.hpp"
#include "kernel/replica/mesh/drbd9/protocol.hpp"
#include "kernel/replica/mesh/drbd9/resyncs.hpp"
#include "kernel/replica/mesh/drbd9/secondary.hpp"
#include "kernel/replica/mesh/drbd9/telling.hpp"
#include "kernel/replica/mesh/drbd9/transactions.hpp"

namespace lockstep::replica::mesh::drbd9 {

namespace {

void update_report(peer_volume& there) {
    if (there.connected()) {
        state_of(there).received = report_of(there);
    }
    look_again(there.peer.all);
}

void sizes_received(peer_volume& there, const wire::sizes& said) {
    facts_of(there).sizes = said;
    update_report(there);
    if (facts_of(there).is_even && said.disk != 0 && said.current != 0 &&
        said.current != there.own.size_sectors) {
        connect_anew(there.peer, "the size of the peer's volume has changed");
    }
}

void skip_first_sync(peer_volume& there) {
    volume& target = there.own;
    if (!target.has_disk() || !is_blank(state_of(target).lineage) || is_syncing(target)) {
        return;
    }

    const auto bases = state_of(target).bases;
    accept_skipped_sync(there);
    state_of(target).bases = bases;
    state_of(target).position = state::position_origin;
    if (is_good(target)) {
        take_for_equal(there);
        // The others skip it as well, or get everything as any blank disk does.
        each_neighbour(target, [](peer_volume& third, const report& said) {
            if (has_disk(said) &&
                (is_blank(said.lineage) || said.lineage[0] == state_of(third.own).lineage[0])) {
                node_of(third).open_writes.clear_marks(third);
            }
        });
    }
}

void uuids_received(peer_volume& there, const wire::uuids110& said) {
    facts_of(there).uuids = said;
    update_report(there);
    if (!there.connected()) {
        return;
    }
    if (!says(there, uuid_flag::stable)) {
        facts_of(there.peer).dagtag.reset();
    }
    if (says(there, uuid_flag::skip_initial_sync)) {
        skip_first_sync(there);
    } else if (says(there, uuid_flag::resync)) {
        connect_anew(there.peer, "the peer asks for a resync");
    } else if (says(there, uuid_flag::new_generation) && leader_of(there.peer.all) == &there.peer) {
        take_generation(there, said.nodes);
    }
}

void current_uuid_received(peer_volume& there, const wire::current_uuid& said) {
    auto& known = facts_of(there).uuids;
    const bool leads = there.connected() && leader_of(there.peer.all) == &there.peer;
    if (!known) {
        known.emplace();
    }
    // A survivor with a disk sends it, too, and keeps its other identifiers.
    known->current = said.value;
    known->flags = (known->flags & ~uuid_flag::sync_target) | uuid_flag::stable;
    update_report(there);
    if (leads) {
        take_generation(there, said.weak | bit_of(there));
    }
}

// DRBD 9 has attached a disk, or was promoted by force, and compares when it has our STATE.
void answer_comparison(peer_volume& there) {
    const plan made = facts_of(there).plan = make_plan(there);
    if (made.held != plan::obstacle::none || made.sync == sync_role::none) {
        connect_anew(there.peer, "the two disks have to be compared");
        return;
    }
    present_plan(there);
    begin_planned_resync(there);
}

void take_state(peer_volume& there, const state::volume_state& said, disk before) {
    state::peer_part next = there.state;
    next.peer_disk = disk_of(*state_of(there).received);
    next.sync_paused_peer = said.sync_paused_user || said.sync_paused_after;
    set_state(there, next);
    if (!is_good(*state_of(there).received)) {
        facts_of(there).is_even = false;
        facts_of(there.peer).dagtag.reset();
    }
    const bool was_forced = before < disk::consistent && said.disk == disk::up_to_date &&
                            said.role == role::primary && !is_good(there.own);
    if (there.own.has_disk() && there.state.connection == connection::connected &&
        (said.disk == disk::negotiating || was_forced)) {
        answer_comparison(there);
    } else if (there.state.connection == connection::verify_t &&
               said.connection == connection::connected) {
        there.peer.verify.finish(there);
    } else {
        follow_resync(there, said.connection);
    }
}

void state_received(peer_volume& there, const wire::state_word& word) {
    peer& from = there.peer;
    peer_volume_facts& known = facts_of(there);
    const state::volume_state said = state::unpack_numbered(word.bits);
    if (!state::well_formed(said)) {
        from.protocol_error("STATE has a value that does not exist");
    } else if (from.is_connected() && !there.connected()) {
        connect_anew(from, "the peer has added a volume");
    } else if (there.connected() && said.role == role::primary && leader_of(from.all) != &from) {
        connect_anew(from, "the peer was promoted without this node");
    } else if (known.sizes && known.uuids) {
        const disk before = std::exchange(known.state, said).value_or(said).disk;
        known.has_quorum = (word.bits & state::quorum_bit) != 0;
        update_report(there);
        if (there.connected()) {
            take_state(there, said, before);
        }
    }
}

void out_of_sync_received(peer_volume& there, const wire::block_range& range) {
    if (!there.connected() || !there.own.has_disk() ||
        !there.peer.requests.check_range(there, command::out_of_sync, range.sector,
                                         range.size_bytes)) {
        return;
    }
    there.own.disk->mark_for_all(range.sector, range.size_bytes / 512);
    if (is_target(there)) {
        note_unlisted_writes(there.peer);
        there.run.finishing = false;
        there.peer.resync.tick(there);
    } else if (leader_of(there.peer.all) == &there.peer && is_good(there.own)) {
        note_left_out(there);
    }
}

void dagtag_received(peer& from, const wire::peer_dagtag& said) {
    facts_of(from).dagtag = said;
    if (peer* const leader = leader_of(from.all)) {
        leader->keepalive.probe(); // it may only have noticed its death first
    }
    reconcile(from);
    look_again(from.all);
}

bool is_stray_bitmap(const arrival& packet) {
    const peer_volume* const there = packet.from.find(packet.head.volume);
    const bool is_stray = there != nullptr && !facts_of(*there).run && !packet.payload.empty();
    if (is_stray) {
        connect_anew(packet.from, "the peer starts a resync that this node cannot join now");
    }
    return is_stray;
}

} // namespace

// False: it is none of these.
bool drbd9_protocol::packet_received(const arrival& packet) {
    peer& from = packet.from;
    const wire::header& head = packet.head;
    switch (head.code) {
    case command::twopc_prepare:
    case command::twopc_prepare_resize:
    case command::twopc_commit:
    case command::twopc_abort:
        return packet.as<wire::twopc_request>([&](const auto& request) {
            if (transaction* const open = request_received(from, head, request)) {
                give_meaning(from.all, *open);
            }
        });
    case command::twopc_yes:
    case command::twopc_no:
    case command::twopc_retry:
        return packet.as<wire::twopc_reply>(
            [&](const auto& reply) { reply_received(from, head.code, reply); });
    case command::disconnect:
        disconnect_received(from);
        return true;
    case command::sizes:
        return packet.for_volume(sizes_received);
    case command::uuids110:
        return packet.for_volume(uuids_received);
    case command::current_uuid:
        return packet.for_volume(current_uuid_received);
    case command::peers_in_sync:
        return packet.for_volume(peers_in_sync_received);
    case command::out_of_sync:
        return packet.for_volume(out_of_sync_received);
    case command::state:
        // Any other STATE may be older than the last change of the role.
        if (head.volume == wire::whole_resource && from.is_connected()) {
            set_peer_role(from, role::secondary);
        }
        return packet.for_volume(state_received);
    case command::peer_dagtag:
        return packet.as<wire::peer_dagtag>([&](const auto& said) { dagtag_received(from, said); });
    case command::neg_dreply:
        if (!is_primary(from.all)) {
            connect_anew(from, "the peer can't read a block of the resync");
        }
        return !is_primary(from.all);
    case command::peer_ack:
        return packet.as<wire::peer_ack>([&](const auto& ack) {
            facts_of(from).settled_through = ack.position;
            node_of(from).open_writes.peer_ack_received(from, ack);
        });
    case command::rs_cancel:
    case command::rs_cancel_ahead:
        return cancel_received(packet);
    case command::bitmap:
    case command::compressed_bitmap:
        return is_stray_bitmap(packet);
    default:
        return false;
    }
}

void take_for_equal(peer_volume& there) {
    peer_volume_facts& known = facts_of(there);
    known.state->disk = there.state.peer_disk = disk::up_to_date;
    known.uuids->current = state_of(there.own).lineage[0];
    known.is_even = true;
    update_report(there);
}

} // namespace lockstep::replica::mesh::drbd9
