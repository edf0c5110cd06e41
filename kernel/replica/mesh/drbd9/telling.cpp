#include "kernel/replica/mesh/drbd9/telling.hpp"

#include <algorithm>
#include <utility>

#include "kernel/replica/mesh/drbd9/comparison.hpp"
#include "kernel/state/presentation.hpp"

namespace lockstep::replica::mesh::drbd9 {

namespace {

// A disk with data claims no room beyond them: DRBD 9 would grow into that by itself.
void send_sizes(peer_volume& there) {
    const volume& target = there.own;
    wire::sizes said;
    if (target.has_disk()) {
        said.disk = is_blank(state_of(target).lineage) && is_lockstep(there)
                        ? state_of(target).capacity_sectors
                        : target.size_sectors;
        said.current = target.size_sectors;
    }
    if (const auto& theirs = facts_of(there).sizes; theirs && theirs->user >= said.current) {
        said.user = theirs->user;
    }
    said.max_request_bytes = there.peer.link.rules.data_bytes();
    said.limits.logical_block = said.limits.io_min = target.logical_block_bytes;
    said.limits.physical_block = 4096;
    said.limits.discard_enabled = target.has_disk() && target.disk->frees_space() ? 1 : 0;
    facts_of(there).told_size = target.size_sectors;
    there.peer.link.send(channel::data, there.number, command::sizes, said);
}

// For an empty record DRBD 9 clears its own bitmap of that node.
void add_records(const volume& target, wire::uuids110& said) {
    said.records = is_good(target) ? own_bit(target) : 0;
    for (const peer_volume* each : target.at) {
        if (target.disk->keeps_bitmap(each->peer.id)) {
            const std::uint32_t id = each->peer.node_ids->peer;
            const std::uint64_t base = state_of(target).bases.at(id);
            const bool is_equal =
                facts_of(*each).is_even ||
                (is_good(target) && base == said.current && each->bits().weight() == 0);
            said.records |= mask_of(id);
            said.bitmaps.at(id) = is_equal ? 0 : base;
        }
    }
}

wire::uuids110 own_uuids(const peer_volume& there) {
    const volume& target = there.own;
    const machinery& all = *target.owner;
    const wire::roster& roster = led_set(target).announced();
    wire::uuids110 said;
    said.nodes = is_primary(all) ? ~roster.recipients : primaries_here(all);
    if (!target.has_disk()) {
        // DRBD 9 would outdate its disk for a generation that is still on its way to it.
        const bool is_asked = is_lockstep(there) && target.is_client;
        said.current = is_asked ? state_of(target).lineage[0] : roster.lineage[0];
        return said;
    }
    const state::lineage& line = state_of(target).lineage;
    said.current = line[0];
    std::copy(line.begin() + 1, line.end(), said.history.begin());
    said.history_count =
        static_cast<std::uint32_t>(std::ranges::find(said.history, 0) - said.history.begin());
    said.flags = (leader_of(all) == nullptr ? uuid_flag::stable : 0) |
                 (target.crashed_primary ? 0 : uuid_flag::reconnect) |
                 (target.has_disk(disk::outdated) ? 0 : uuid_flag::inconsistent);
    add_records(target, said);
    return said;
}

void send_uuids(peer_volume& there, wire::uuids110 said) {
    if (there.own.has_disk()) {
        said.bits_set = there.bits().weight();
        there.peer.link.send(channel::data, there.number, command::uuids110, said);
    } else {
        there.peer.link.send(channel::data, there.number, command::current_uuid,
                             wire::current_uuid{said.current, said.nodes});
    }
}

void send_state(peer_volume& there, disk shown, connection replication) {
    state::volume_state said = there.whole_state();
    said.disk = shown;
    said.connection = replication == connection::wf_sync_uuid
                          ? connection::wf_bitmap_t
                          : std::max(replication, connection::wf_report_params);
    const std::uint32_t word =
        state::pack_numbered(said) & ~(state_of(there.own).has_quorum ? 0 : state::quorum_bit);
    if (std::exchange(facts_of(there).told_state, word) != word) {
        there.peer.link.send(channel::data, there.number, command::state, wire::state_word{word});
    }
}

// A target takes it at the end of its resync.
bool lacks_generation(const peer_volume& there, std::uint64_t current) {
    const wire::roster& roster = led_set(there.own).announced();
    return (roster.in_step & bit_of(there)) != 0 &&
           state_of(there).received->lineage[0] != current &&
           facts_of(there).offered_generation != current;
}

void tell_uuids(peer_volume& there) {
    wire::uuids110 said = own_uuids(there);
    // DRBD 9 would take the generation that a target has adopted for the end of its resync.
    if (there.own.state.disk == disk::inconsistent && !is_lockstep(there)) {
        return;
    }
    const bool is_new = lacks_generation(there, said.current);
    if (std::exchange(facts_of(there).told_uuids, said) == said && !is_new) {
        return;
    }
    if (is_new) {
        facts_of(there).offered_generation = said.current;
        said.flags |= uuid_flag::new_generation;
    }
    said.flags |=
        std::exchange(state_of(there).skips_sync, false) ? uuid_flag::skip_initial_sync : 0;
    send_uuids(there, said);
}

} // namespace

void introduce(peer_volume& there) {
    wire::uuids110 said = own_uuids(there);
    said.flags |= there.peer.handshake.discard_my_data() ? uuid_flag::discard_my_data : 0;
    const bool is_unconfirmed = state_of(there.own).unconfirmed_generation == said.current;
    said.flags |= is_unconfirmed && is_lockstep(there) ? uuid_flag::idle : 0;
    there.peer.handshake.send_sync_settings(there);
    send_sizes(there);
    send_uuids(there, said);
    send_state(there, worth(there.own.state.disk), there.state.connection);
}

void present_plan(peer_volume& there) {
    const volume& target = there.own;
    const report theirs = report_of(there);
    const plan& made = facts_of(there).plan;
    if (!target.has_disk() || !has_disk(theirs) || made.held > plan::obstacle::waits) {
        introduce(there);
        return;
    }
    const state::presentation shown = state::present(
        made.sync, {state_of(target).lineage, state_of(target).bases}, worth(target.state.disk),
        {theirs.lineage, theirs.bases}, theirs.bases.at(*target.owner->node_id));
    wire::uuids110 said = own_uuids(there);
    said.current = shown.current;
    said.flags &= uuid_flag::stable;
    said.records = bit_of(there);
    said.bitmaps.at(there.peer.node_ids->peer) = shown.base;
    there.peer.handshake.send_sync_settings(there);
    send_sizes(there);
    send_uuids(there, said);
    facts_of(there).told_uuids.reset();
    facts_of(there).told_state.reset();
    const connection next =
        made.sync == sync_role::source ? connection::wf_bitmap_s : connection::wf_bitmap_t;
    send_state(there, shown.disk, there.connected() ? next : there.state.connection);
}

bool tell(peer_volume& there) {
    const volume& target = there.own;
    if (!there.connected() || !state_of(target).stored.is_current() || !can_send(*target.owner)) {
        return false;
    }
    if (target.has_disk() && facts_of(there).told_size != target.size_sectors) {
        send_sizes(there);
    }
    if (there.connected() && (!is_target(there) || is_lockstep(there))) {
        tell_uuids(there);
    }
    send_state(there, is_target(there) ? disk::inconsistent : worth(target.state.disk),
               there.state.connection);
    return there.connected();
}

void tell_of_demotion(machinery& all) {
    for (peer* each : all.peers) {
        if (each->is_connected()) {
            each->link.send(channel::data, wire::whole_resource, command::state,
                            wire::state_word{static_cast<std::uint32_t>(role::secondary)});
        }
    }
}

} // namespace lockstep::replica::mesh::drbd9
