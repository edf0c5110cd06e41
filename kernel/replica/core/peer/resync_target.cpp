// The target of a resync: it asks for what it lacks, writes what comes, and says so.
#include <algorithm>
#include <bit>

#include "kernel/replica/core/disk/disks.hpp"
#include "kernel/replica/core/integrity/block_hashes.hpp"
#include "kernel/replica/core/integrity/digests.hpp"
#include "kernel/replica/core/peer/resync.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

namespace {

// With so many under way neither the link nor a disk is idle.
constexpr std::uint32_t requests_of_busy_link = 16;
constexpr std::uint32_t zero_range_bytes_min = 256 << 10;

} // namespace

void resync_runner::tick(peer_volume& target) {
    if (is_sync_source(target.state.connection)) {
        // Paused, too: what was asked before holds up the target's own writes to these blocks.
        serve_throttled(target);
        return;
    }
    if (target.state.connection != connection::sync_target || target.run.helper_running ||
        target.own.disk == nullptr || !peer_.link.up ||
        (peer_.link.rules.repeats_runs && target.run.finishing)) {
        return;
    }
    const instant now = context_.now();
    target.marks.advance(now, target.bits().weight());
    if (!gate_is_open(target)) {
        target.resync_timer.arm(resync_gate::next_at(now));
        check_finished(target);
        return;
    }
    std::uint32_t allowed = target.pace.blocks_now(now, target.run.in_flight_sectors);
    // Frozen for another volume: the source gets back first what it may have lost with its cache.
    while (allowed > 0 && !peer_.transfers.owes_peer(target.own) && has_stored_marks(target)) {
        std::uint32_t blocks = 0;
        if (!request_next(target, allowed, blocks)) {
            break;
        }
        target.pace.requested(now, blocks);
        allowed -= std::min(allowed, blocks);
    }
    gate_is_open(target); // it learns of these requests
    target.resync_timer.arm(target.pace.next_at(now));
    check_finished(target);
}

// As at the start of the resync: what was marked since, for a write that has failed, is asked for
// only when a crash would not make both nodes forget it.
bool resync_runner::has_stored_marks(peer_volume& target) {
    const std::uint64_t sets = target.bits().sets();
    if (sets == target.run.stored_sets) {
        return true;
    }
    if (!std::exchange(target.run.stores_marks, true)) {
        target.own.disk->store_bitmap(
            target.in_this_run([this, sets](peer_volume& found, bool stored) {
                if (std::exchange(found.run.stores_marks, false) && stored) {
                    found.run.stored_sets = sets;
                    found.resync_timer.arm(context_.now());
                }
            }));
    }
    return false;
}

// rs-discard-granularity in blocks, as a multiple of what the disk frees at a time; 0: zeroes are
// copied like everything else, because that is wanted or because the disk or the link can do no
// other.
std::uint64_t resync_runner::thin_blocks(const peer_volume& target) const {
    const std::uint64_t wanted = target.own.options.rs_discard_granularity;
    if (!target.own.disk->frees_space() || !peer_.link.rules.has_thin_resync()) {
        return 0;
    }
    const std::uint64_t unit = std::max(target.own.disk->properties.discard_unit, 4096U);
    return (wanted + unit - 1) / unit * unit / 4096;
}

// Marked blocks go together: naturally aligned, as many as the link and a buffer carry, and so not
// across a border of 16 MiB.
std::uint64_t resync_runner::adjacent_blocks(const peer_volume& target, std::uint64_t first) const {
    if (target.run.use_checksums) {
        return 1;
    }
    const bitmap& bits = target.bits();
    const std::uint64_t run = std::min(bits.find_next_clear(first), bits.bits()) - first;
    const std::uint64_t most = std::min<std::uint64_t>(run, peer_.link.rules.data_bytes() / 4096);
    const std::uint64_t thin = thin_blocks(target);
    std::uint64_t count = 1;
    while (count * 2 <= most && first % (count * 2) == 0 && (thin == 0 || count < thin)) {
        count *= 2;
    }
    return count;
}

bool resync_runner::request_next(peer_volume& target, std::uint32_t blocks_max,
                                 std::uint32_t& blocks) {
    const bitmap& bits = target.bits();
    const std::uint64_t first = bits.find_next_set(target.run.position);
    // A device that grows has its new part when that is stored; marked it is before.
    if (first == bitmap::none || first * bitmap::sectors_per_bit >= target.own.size_sectors) {
        // At the end: what was set behind our back is found by another round, when all answers
        // are in.
        if (target.run.in_flight > 0 || target.run.position == 0) {
            return false;
        }
        if (bits.weight() <= target.run.failed_bits) {
            return false;
        }
        target.run.position = 0;
        target.run.ranges.pass_ended();
        return false;
    }
    const std::uint64_t adjacent = adjacent_blocks(target, first);
    // Each answer makes room for its own size: cut to fit that, requests would only ever shrink.
    if (target.run.in_flight >= requests_of_busy_link &&
        adjacent > target.pace.blocks_in_window(target.run.in_flight_sectors)) {
        return false;
    }
    // Zeroes are found only in a request as large as rs-discard-granularity, so that may be a
    // little more than what is left of this step.
    const std::uint64_t allowed = std::max<std::uint64_t>(blocks_max, thin_blocks(target));
    std::uint64_t count = std::min(adjacent, std::bit_floor(allowed));
    while (count > 0 && !context_.plane->syncs.may_request(target, first * bitmap::sectors_per_bit,
                                                           count * bitmap::sectors_per_bit)) {
        count /= 2;
    }
    if (count == 0) {
        target.run.position = first + 1;
        return true;
    }
    std::uint32_t size = static_cast<std::uint32_t>(count) * 4096;
    const std::uint64_t sector = first * bitmap::sectors_per_bit;
    // The last block of an odd-sized device is shorter.
    const std::uint64_t left = (target.own.size_sectors - sector) * 512;
    size = static_cast<std::uint32_t>(std::min<std::uint64_t>(size, left));
    if (!peer_.requests.can_ask() || target.own.in_flight.overlaps(sector, size / 512)) {
        return false; // a write is on its way there: the block's turn comes with the next tick
    }
    target.run.position = first + count;
    ++target.run.in_flight;
    target.run.in_flight_sectors += size / 512;
    blocks = static_cast<std::uint32_t>(count);
    send_request(target, sector, size);
    return peer_.link.up;
}

bool resync_runner::compares_ranges() const {
    return peer_.net.csums_alg.empty() && peer_.link.rules.checks_integrity;
}

wire::digest resync_runner::checksum_of(const_byte_span data) const {
    return compares_ranges() ? range_digest_of(data) : digest_of(peer_.net.csums_alg, data);
}

// Without rs-discard-granularity, a Lockstep peer is asked in all large requests.
bool resync_runner::asks_for_zeroes(const peer_volume& target, std::uint32_t size) const {
    if (target.own.options.rs_discard_granularity == 0 &&
        !target.own.options.written.rs_discard_granularity) {
        return size >= zero_range_bytes_min && peer_.link.rules.checks_integrity &&
               peer_.link.rules.has_thin_resync();
    }
    const std::uint64_t least = thin_blocks(target);
    return least != 0 && size >= least * 4096;
}

void resync_runner::ask_for_data(peer_request& asked) {
    peer_volume& target = *asked.target;
    peer_requests::hold_asked(target, asked);
    peer_.link.send(channel::data, target.number,
                    asks_for_zeroes(target, asked.size) ? wire::command::rs_thin_req
                                                        : wire::command::rs_data_request,
                    wire::block_request{asked.sector, wire::block_id_resync, asked.size, 0});
}

void resync_runner::send_request(peer_volume& target, std::uint64_t sector, std::uint32_t size) {
    const bool by_checksum =
        target.run.use_checksums ||
        (compares_ranges() &&
         target.run.ranges.is_wanted(target.bits(), sector / bitmap::sectors_per_bit,
                                     context_.memory.checksum_blocks_min));
    peer_request* const request = peer_.requests.take(
        target,
        by_checksum ? peer_request::kind::checksum_read : peer_request::kind::resync_request,
        sector, size);
    LOCKSTEP_CHECK(request != nullptr);
    by_checksum ? retry(*request) : ask_for_data(*request);
}

bool resync_runner::give_back_asked(peer_volume& target, std::uint64_t sector, std::uint32_t size) {
    peer_request* const asked =
        peer_requests::find_asked(target, sector, peer_request::kind::resync_request);
    if (asked == nullptr || asked->size != size) {
        return false;
    }
    target.pace.answered(context_.now() - asked->begun);
    const bool is_spoiled = peer_.link.rules.repeats_runs && asked->failed;
    peer_.requests.release(*asked);
    if (is_spoiled) {
        left_flight(target, size);
    }
    return !is_spoiled;
}

void resync_runner::left_flight(peer_volume& target, std::uint32_t size) {
    if (target.run.in_flight > 0) {
        --target.run.in_flight;
    }
    target.run.in_flight_sectors -=
        std::min<std::uint64_t>(target.run.in_flight_sectors, size / 512);
    target.pace.arrived(size / 512);
    target.run.answered_behind = context_.arrivals;
}

void resync_runner::reply_received(peer_volume& target, const wire::data_header& head,
                                   std::uint32_t size, buffer_ref data,
                                   void (*acknowledge)(const peer_request&)) {
    if (!is_sync_target(target.state.connection)) {
        return; // our disk did not survive the resync
    }
    if (target.run.in_flight == 0 || head.sector + size / 512 > target.own.size_sectors) {
        peer_.protocol_error("RS_DATA_REPLY for a block that was not asked for");
        return;
    }
    if (!give_back_asked(target, head.sector, size)) {
        return;
    }
    peer_request* write =
        peer_.requests.take(target, peer_request::kind::resync_write, head.sector, size);
    LOCKSTEP_CHECK(write != nullptr); // place_data() kept some back
    write->acknowledge = acknowledge;
    write->buffer = std::move(data);
    ++target.counters.unacked;
    admit_write(*write);
}

void resync_runner::deallocated_received(peer_volume& target, const wire::block_range& range) {
    if (!is_sync_target(target.state.connection)) {
        return;
    }
    if (target.run.in_flight == 0 ||
        range.sector + range.size_bytes / 512 > target.own.size_sectors) {
        peer_.protocol_error("RS_DEALLOCATED for a block that was not asked for");
        return;
    }
    if (!give_back_asked(target, range.sector, range.size_bytes)) {
        return;
    }
    peer_request* write = peer_.requests.take_or_drop(target, peer_request::kind::resync_write,
                                                      range.sector, range.size_bytes);
    if (write == nullptr) {
        return;
    }
    target.pace.not_transferred(range.size_bytes / 512);
    // Zeroes for certain, deallocated where the device can.
    write->op = disk_request::operation::write_zeroes;
    ++target.counters.unacked;
    admit_write(*write);
}

void resync_runner::admit_write(peer_request& write) {
    peer_volume& target = *write.target;
    if (!target.own.has_disk() ||
        (peer_.link.rules.repeats_runs && !peer_.requests.current(write))) {
        write_done(write, EIO);
        return;
    }
    if (target.own.in_flight.overlaps(write.sector, write.sectors()) ||
        peer_requests::waits_before(target.own, write)) {
        target.own.peer_waiting_overlap.push_back(write);
        return;
    }
    target.own.in_flight.insert(write.interval, write.sector, write.sectors());
    peer_requests::submit(write, [](peer_request& ended, int error) {
        ended.target->peer.resync.write_done(ended, error);
    });
}

void resync_runner::write_done(peer_request& write, int error) {
    peer_volume& target = *write.target;
    const bool current = peer_.requests.current(write);
    if (error == 0) {
        if (target.own.disk != nullptr && current) {
            target.clear_marks(write.sector, write.sectors());
        }
        write.acknowledge != nullptr ? write.acknowledge(write)
                                     : peer_.requests.send_ack(write, wire::command::rs_write_ack);
    } else {
        if (current) {
            count_failed(target, write.sector, write.size);
        }
        if (write.acknowledge == nullptr) {
            peer_.requests.send_ack(write, wire::command::neg_ack);
        }
        if (write.disk.finished != nullptr) {
            disks_.io_error(target.own, disk_management::failed_operation::write, write.sector,
                            error);
        }
    }
    if (current) {
        --target.counters.unacked;
        left_flight(target, write.size);
    }
    peer_.requests.release(write);
    if (current) {
        tick(target);
    }
}

void resync_runner::in_sync_received(peer_volume& target, const wire::block_ack& ack) {
    if (!is_sync_target(target.state.connection)) {
        return;
    }
    const peer_request* const asked =
        peer_requests::find_asked(target, ack.sector, peer_request::kind::resync_request);
    // What the peer has compared is not what is there now: the block is asked for again.
    const bool spoiled = asked != nullptr && asked->failed;
    if (!give_back_asked(target, ack.sector, ack.size_bytes)) {
        return;
    }
    if (target.own.disk != nullptr && !spoiled) {
        target.clear_marks(ack.sector, ack.size_bytes / 512);
        target.run.same_checksum_bits += ack.size_bytes / 4096;
        target.run.ranges.matched();
        target.pace.not_transferred(ack.size_bytes / 512);
    }
    left_flight(target, ack.size_bytes);
    tick(target);
}

void resync_runner::equal_blocks_received(peer_volume& target, const wire::rs_equal_blocks& equal) {
    const peer_request* const asked =
        peer_requests::find_asked(target, equal.sector, peer_request::kind::resync_request);
    const bool spoiled = asked != nullptr && asked->failed;
    if (!is_sync_target(target.state.connection) ||
        !give_back_asked(target, equal.sector, equal.size_bytes)) {
        return;
    }
    if (target.own.disk != nullptr && !spoiled) {
        clear_equal(target, equal);
        target.run.same_checksum_bits += count_of(equal);
        if (2 * count_of(equal) >= blocks_in(equal.size_bytes)) {
            target.run.ranges.matched();
        }
    }
    target.pace.not_transferred(equal.size_bytes / 512);
    left_flight(target, equal.size_bytes);
    tick(target);
}

void resync_runner::clear_equal(peer_volume& target, const wire::rs_equal_blocks& equal) {
    const std::size_t blocks = blocks_in(equal.size_bytes);
    for (std::size_t first = 0, end = 0; first < blocks; first = ++end) {
        while (end < blocks && equal.has(end)) {
            ++end;
        }
        target.clear_marks(equal.sector + first * bitmap::sectors_per_bit,
                           (end - first) * bitmap::sectors_per_bit);
    }
}

void resync_runner::refused(peer_volume& target, const wire::block_ack& ack, bool cancelled) {
    if (peer_.verify.refused(target, ack, cancelled) ||
        target.state.connection == connection::verify_s ||
        !give_back_asked(target, ack.sector, ack.size_bytes)) {
        return;
    }
    if (!cancelled) {
        count_failed(target, ack.sector, ack.size_bytes);
    }
    left_flight(target, ack.size_bytes);
    tick(target);
}

void resync_runner::count_failed(peer_volume& target, std::uint64_t sector, std::uint32_t size) {
    if (target.own.disk != nullptr && !peer_.link.rules.repeats_runs) {
        target.run.failed_bits += target.bits().count_in(sector, size / 512);
    }
}

} // namespace lockstep::replica
