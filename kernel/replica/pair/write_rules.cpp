// Where a pair sends a write or a flush.
#include <algorithm>
#include <cerrno>

#include "kernel/replica/pair/change_notes.hpp"
#include "kernel/replica/pair/completion.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica::pair {

namespace {

// The peer's disk may be back since, and a resync have begun: its bitmap does not have the block.
void tell_what_was_refused(const app_request& write, peer& other) {
    const state::connection now = other.of(*write.target).state.connection;
    const bool is_source = now == connection::wf_bitmap_s || now == connection::sync_source ||
                           now == connection::paused_sync_s;
    if (!is_source || !other.handshake.peer_is_lockstep()) {
        return;
    }
    other.all.defer(other.while_connected([&other, number = write.target->number,
                                           range = wire::block_range{write.sector, write.size, 0}] {
        other.link.send(channel::data, number, wire::command::out_of_sync, range);
    }));
}

void check_congestion(peer_volume& target) {
    machinery& all = *target.own.owner;
    // Without good data of our own, on a disk that stays, there is nothing to be ahead with.
    if (peer_of(all).net.on_congestion == options::on_congestion::block ||
        !peer_of(all).link.rules.has_ahead_behind() || !target.own.counts_here()) {
        return;
    }
    const bool is_source = is_sync_source(target.state.connection);
    if (!is_source && target.state.connection != connection::connected) {
        return;
    }
    const std::string why =
        is_source ? buffer_is_full(target) : threshold_reached(target, peer_of(all).net);
    if (why.empty()) {
        return;
    }
    if (peer_of(all).net.on_congestion == options::on_congestion::disconnect) {
        peer_of(all).disconnect_at_once("congestion: " + why);
        return;
    }
    if (is_source) { // the next handshake continues the resync
        peer_of(all).reconnect("congestion: " + why);
        return;
    }
    all.log(log_level::info, target, "congestion: " + why);
    force_state(target, change_to(connection::ahead));
    if (target.state.connection == connection::ahead) {
        // Before the first OUT_OF_SYNC, which the peer expects only when it is Behind.
        pair_of(all).states.send_state(target);
        target.resync_timer.arm(all.now() + ahead_time);
    }
}

bool is_for_diskless_primary(const peer_volume& target) {
    return target.own.disk != nullptr && target.state.peer_role == role::primary &&
           target.state.peer_disk < disk::inconsistent;
}

// This node records for the Primary what its disk will lack.
void mark_for_diskless_primary(peer_request& write) {
    write.target->own.disk->bits.set(write.sector, write.sectors());
    write.flags &= ~wire::data_flag::may_set_in_sync;
    write.mark = std::max(write.mark, peer_request::own_mark::in_memory);
}

struct pair_writes final : write_rules {
    bool fails_all(const volume& target) const override {
        return pair_of(*target.owner).fails_all();
    }

    bool takes_requests(const volume& target) const override {
        switch (at_peer(target).state.connection) {
        case connection::wf_report_params:
            if (!at_peer(target).lacks_it()) {
                return false;
            }
            break;
        case connection::starting_sync_s:
        case connection::starting_sync_t:
        case connection::wf_bitmap_t:
        case connection::wf_sync_uuid:
            return false;
        case connection::wf_bitmap_s:
            if (peer_of(*target.owner).link.rules.version < 96) {
                return false;
            }
            break;
        default:
            break;
        }
        const disk own = target.state.disk;
        return own != disk::attaching && own != disk::negotiating && own != disk::unknown;
    }

    // The other Primary continues without a disk that is about to be detached. Our reads must not
    // miss its writes.
    bool takes_new_requests(const volume& target) const override {
        return !pair_of(*target.owner).commands.asks_to_detach(target) && takes_requests(target);
    }

    // If the other Primary has also begun a resize, each would wait for the other to read on.
    bool awaits_size(const volume& target) const override {
        return notes(at_peer(target)).size_asked &&
               at_peer(target).state.peer_role == role::primary;
    }

    bool is_halted(const volume& target) const override { return target.state.suspended(); }

    std::uint32_t part_bytes_max(const volume& target, io_request::operation op) const override {
        const peer& other = peer_of(*target.owner);
        const bool has_data = op == io_request::operation::read ||
                              op == io_request::operation::write ||
                              (op == io_request::operation::write_zeroes && other.link.up &&
                               !other.sent.peer_takes_zeroes());
        if (!has_data) {
            return UINT32_MAX;
        }
        if (other.link.up && !other.handshake.before_parameters()) {
            return std::min(max_io_bytes, other.link.rules.data_bytes());
        }
        // The last peer may return before this part is written.
        return other.has_net ? std::min(max_io_bytes, other.link.last_data_bytes) : max_io_bytes;
    }

    void start_flush(app_request& flush) const override {
        machinery& all = *flush.target->owner;
        volume& target = *flush.target;
        if (target.failing_handler || notes(at_peer(target)).probe.holds_up(at_peer(target))) {
            target.waiting_data.push_back(flush); // the peer does not know yet that it alone counts
            return;
        }
        if (!sends_data(at_peer(target).state) && !target.has_disk(disk::up_to_date)) {
            // What was acknowledged before may be gone with the peer, so nothing is durable.
            target.waiting_data.push_back(flush);
            all.writes.fail_waiting(target, EIO);
            return;
        }
        flush.started = true;
        if (std::exchange(target.has_lost_writes, false)) {
            all.writes.finish(flush, EIO);
            return;
        }
        // With protocol C a flush covers the peer too: it waits until the peer has acknowledged
        // (and so, if it is one of ours, flushed) all epochs. Without a good disk of our own that
        // is all that counts, whatever the protocol.
        const bool has_disk = target.has_disk();
        // Alone it promises something once our generation says that we went on alone.
        flush.at[only_peer].lacks_it = !peer_of(all).link.up || !sends_data(at_peer(target).state);
        const bool ask_peer = sends_data(at_peer(target).state) && peer_of(all).link.up &&
                              peer_of(all).sent.needs_peer_flush(target);
        // Either can end at once; the count keeps the request alive until both were begun.
        flush.local = has_disk ? local_part::pending : local_part::none;
        flush.at[only_peer].net = net_part::none;
        if (ask_peer) {
            peer_of(all).transfers.send_empty_writes();
        }
        if (ask_peer && peer_of(all).transfers.wait_for_all(flush)) {
            flush.at[only_peer].net = net_part::sent;
            all.hurry_peers();
        } else {
            peer_of(all).transfers.close_current();
        }
        if (has_disk) {
            all.writes.submit_local(flush);
        } else {
            check_complete(flush);
        }
    }

    void start_write(app_request& write) const override {
        volume& target = *write.target;
        machinery& all = *target.owner;
        if (target.failing_handler ||
            (write.fua && notes(at_peer(target)).probe.holds_up(at_peer(target)))) {
            all.writes.hold(
                write); // the peer does not know yet that it has to note what our disk lacks
            return;
        }
        const bool local = target.has_disk();
        if (local && !target.disk->says_primary()) {
            all.writes.hold(write); // the promotion is being stored
            return;
        }
        if (!local && pair_of(all).commands.asks_to_part()) {
            all.writes.hold(write); // a peer that has agreed hears no more that it has to note what
                                    // our disk lacks
            return;
        }
        if (peer_of(all).link.up && sends_data(at_peer(target).state)) {
            check_congestion(at_peer(target));
        }
        const bool reaches_peer = peer_of(all).sent.peer_gets_writes(target);
        const bool remote = reaches_peer && peer_of(all).sent.fits_link(write);
        // What only a disk that is not UpToDate has would be lost in the next resync.
        const bool kept = (local && target.state.disk == disk::up_to_date) ||
                          (remote && at_peer(target).state.peer_disk == disk::up_to_date);
        if (!kept && reaches_peer && !remote) {
            all.writes.finish(write, EIO);
            return;
        }
        if (!kept) {
            all.writes.hold(write);
            all.writes.fail_waiting(target, EIO);
            return;
        }
        if (peer_of(all).conflicts.writes_over(write)) {
            // The other Primary's write came while ours waited: it goes first.
            target.in_flight.erase(write.interval);
            target.waiting_overlap.push_front(write);
            return;
        }
        if (remote && !peer_of(all).transfers.make_room()) {
            all.writes.hold(write);
            return;
        }
        if (reaches_peer && !remote) {
            peer_of(all).sent.connect_again(sent_writes::does_not_fit);
        }
        write.started = true;
        write.on_disk_only = false;
        target.counters.written_sectors += write.sectors();
        if (local) {
            write.local = local_part::pending;
            write.disk_is_gone = false;
        }
        if (remote) {
            pair_of(all).send(write);
        } else {
            peer_of(all).sent.mark_out_of_sync(write);
            peer_of(all).sent.tell_out_of_sync(write);
        }
        if (local) {
            all.writes.submit_local(write);
        }
    }

    void local_part_ended(app_request& request) const override { pair::local_part_ended(request); }

    void check_complete(app_request& request) const override { pair::check_complete(request); }

    // If our disk does not count, the write is only in the peer's cache, and is lost if that node
    // crashes.
    bool keeps_data(const app_request& write) const override {
        return write.at[only_peer].of != nullptr && write.is_write() &&
               write.at[only_peer].net != net_part::failed && !write.target->counts_here() &&
               !peer_of(*write.target->owner).net.allow_two_primaries;
    }

    void peer_missed_write(peer_volume& there) const override {
        if (is_sync_source(there.state.connection)) {
            pair_of(there.peer.all)
                .generations.note_broken_sync(there.own); // the target may have finished
        }
    }

    void peer_answered(const app_request& write, peer_volume& there,
                       write_answer answer) const override {
        if (answer != write_answer::acknowledged) {
            tell_what_was_refused(write, there.peer);
        } else if (write.local == local_part::none) {
            // The acknowledgement shows that the peer has stored its new generation.
            notes(there.own).presented_before = 0;
        }
        if (answer == write_answer::refused) {
            pair_of(there.peer.all).fencing.write_refused(there.own);
        }
    }

    void confirmed_stable(const app_request& youngest, peer& by) const override {
        pair_of(by.all).acks.note_stable(youngest);
        pair_of(by.all).acks.send_noted();
    }

    bool accept(peer_request& write) const override {
        const peer_volume& there = *write.target;
        note_use_by_peer(there.own);
        // A peer that has left may lose its disk before that says what we got, and we would not
        // hear of it. The mark is set at the arrival: the write may wait here until the Primary has
        // a disk again, and what that disk lacks is compared before.
        if ((there.own.disk != nullptr && there.state.connection == connection::tear_down) ||
            is_for_diskless_primary(there)) {
            mark_for_diskless_primary(write);
        }
        return true;
    }

    write_protection protection_of(peer_request& write) const override {
        const volume& target = write.target->own;
        if (!is_for_diskless_primary(*write.target)) {
            return write_protection::own_mark; // the Primary may have got its disk back meanwhile
        }
        if (write.size != 0) {
            mark_for_diskless_primary(write);
        }
        // The store of a new generation waits for this write, so the write must not wait for it.
        if (write.arrival <= notes(target).generation_covers) {
            return write_protection::own_mark;
        }
        // After a crash nobody would ask the log, or know of the generation.
        return !target.disk->says_primary() || notes(target).generation_stores > 0
                   ? write_protection::not_ready
                   : write_protection::activity_log;
    }

    // A Primary without fencing may complete the write before it announces a new generation.
    void peer_write_failed(peer_volume& there) const override {
        notes(there.own).peer_is_ahead |=
            there.own.state.role != role::primary && there.state.peer_disk == disk::up_to_date &&
            there.own.options.fencing != options::fencing::resource_and_stonith;
    }
};

} // namespace

const write_rules& rules_for_writes = pair_writes{};

} // namespace lockstep::replica::pair
