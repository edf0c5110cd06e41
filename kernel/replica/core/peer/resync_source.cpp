// The source's half of a resync, and the waiting that reads of the resync, of verify and of the
// peer's application have in common.
#include <cerrno>

#include "kernel/replica/core/disk/disks.hpp"
#include "kernel/replica/core/integrity/block_hashes.hpp"
#include "kernel/replica/core/integrity/digests.hpp"
#include "kernel/replica/core/peer/resync.hpp"
#include "kernel/replica/core/scrub/disk_access.hpp"

namespace lockstep::replica {

using wire::command;

void resync_runner::checksum_received(peer_volume& target, const wire::digest_request& request) {
    serve_request(target, request, compares_ranges() && peer_.link.rules.has_thin_resync());
}

void resync_runner::block_hashes_received(peer_volume& target, const wire::data_header& head,
                                          const_byte_span hashes) {
    const std::uint64_t size = head.block_id;
    if (size > wire::data_bytes_max || size % 512 != 0 ||
        head.sector % bitmap::sectors_per_bit != 0 || hashes.size() != block_hashes_bytes(size)) {
        peer_.protocol_error("RS_COMPARE_REQUEST: the hashes do not fit the range");
        return;
    }
    serve_request(target,
                  {{head.sector, wire::block_id_resync, static_cast<std::uint32_t>(size), 0}, {}},
                  peer_.link.rules.has_thin_resync(), hashes);
}

void resync_runner::serve_request(peer_volume& target, const wire::digest_request& request,
                                  bool thin, const_byte_span block_hashes) {
    if (!context_.plane->syncs.accept_request(target)) {
        return;
    }
    const std::uint64_t end = request.block.sector + request.block.size_bytes / 512;
    if (request.block.size_bytes == 0 || end > target.own.size_sectors) {
        peer_.protocol_error("a resync request past the end of the device");
        return;
    }
    peer_request* read = peer_.requests.take_or_drop(
        target, peer_request::kind::resync_read, request.block.sector, request.block.size_bytes);
    if (read == nullptr) {
        return;
    }
    read->thin = thin;
    read->digest = request.of_block;
    // They are copied, because waiting requests must leave the pool's buffers to the reads.
    read->block_hashes.assign(block_hashes.begin(), block_hashes.end());
    ++target.counters.unacked;
    if (target.run.clears_at_request) {
        target.clear_marks(read->sector, read->sectors());
    }
    serve(*read);
}

// The application has right of way.
std::optional<instant> resync_runner::throttled_until(peer_volume& target) const {
    auto& throttle = target.pace.throttle();
    if (!gate_is_open(target)) {
        return resync_gate::next_at(context_.now());
    }
    return throttle.may_begin(context_.now()) ? std::nullopt
                                              : std::optional(throttle.next_at(context_.now()));
}

void resync_runner::serve(peer_request& request) {
    peer_volume& target = *request.target;
    if (target.state.connection <= connection::connected) {
        retry(request); // its resync is over: no tick would come before the next one
        return;
    }
    target.reads_throttled.push_back(request);
    if (target.reads_throttled.front() == &request) {
        serve_throttled(target);
    }
}

void resync_runner::serve_throttled(peer_volume& target) {
    while (peer_request* read = target.reads_throttled.front()) {
        if (const auto until = throttled_until(target)) {
            target.resync_timer.arm_earlier(*until);
            return;
        }
        target.reads_throttled.remove(*read);
        target.pace.throttle().spend(read->sectors());
        retry(*read);
    }
    gate_is_open(target); // it learns of these reads
}

// The answer would stand behind a write that the peer holds until it has the answer. RS_CANCEL
// takes the other channel.
bool resync_runner::cancel_if_locked_out(peer_request& request) {
    constexpr std::uint64_t area_sectors = (128 << 20) / 512;
    const bool is_for_peer = request.what == peer_request::kind::resync_read ||
                             request.what == peer_request::kind::verify_reply;
    if (!peer_.link.rules.peer_locks_areas || !is_for_peer || !peer_.requests.current(request)) {
        return false;
    }
    for (app_request* each : request.target->own.application_requests) {
        const bool is_open =
            each->is_write() && (!each->completed || each->at[peer_.id].of != nullptr);
        if (is_open && each->sector / area_sectors == request.sector / area_sectors) {
            --request.target->counters.unacked;
            peer_.requests.send_ack(request, command::rs_cancel);
            peer_.requests.release(request);
            return true;
        }
    }
    return false;
}

void resync_runner::retry(peer_request& request) {
    if (request.what == peer_request::kind::scrub ||
        request.what == peer_request::kind::own_scrub) {
        scrub::retry(request);
        return;
    }
    if (cancel_if_locked_out(request)) {
        return;
    }
    peer_volume& target = *request.target;
    if (request.what == peer_request::kind::resync_write) {
        admit_write(request);
        return;
    }
    // To be a source the disk must be good; digests can be made of any.
    const bool good = request.what == peer_request::kind::resync_read
                          ? target.own.has_disk(disk::up_to_date)
                          : target.own.has_disk();
    if (!good) {
        read_done(request, EIO);
        return;
    }
    if (!request.interval.linked()) {
        if (peer_.reads.write_on_its_way(request)) {
            target.own.peer_waiting_overlap.push_back(request);
            return;
        }
        target.own.in_flight.insert(request.interval, request.sector, request.sectors());
    }
    if (!request.buffer && !peer_.requests.find_buffer(request)) {
        // What the application writes before a block is compared would make it look different; the
        // peer's writes, which bring buffers back, do not wait for such a block.
        if (request.what != peer_request::kind::verify_read) {
            target.own.in_flight.erase(request.interval);
            target.own.retry_overlaps = true;
        }
        target.own.reads_waiting.push_back(request);
        return;
    }
    peer_requests::submit(request, [](peer_request& ended, int error) {
        ended.target->peer.resync.read_done(ended, error);
    });
}

void resync_runner::read_done(peer_request& request, int error) {
    peer_volume& target = *request.target;
    const bool from_disk = request.disk.finished != nullptr;
    // The resync overwrites a block that cannot be read for a range checksum, which may repair it.
    const bool is_optional =
        request.what == peer_request::kind::checksum_read && !target.run.use_checksums;
    if (error != 0 && from_disk && !is_optional) {
        disks_.io_error(target.own, disk_management::failed_operation::read, request.sector, error);
    }
    if (error == 0 && cancel_if_locked_out(request)) {
        return;
    }
    switch (request.what) {
    case peer_request::kind::checksum_read:
        checksum_read_done(request, error);
        break;
    case peer_request::kind::verify_read:
    case peer_request::kind::verify_reply:
        peer_.verify.read_done(request, error);
        break;
    default:
        answer_request(request, error);
        break;
    }
}

// The meta connection overtakes a backlog. The target's blocks may equal ours only because of
// writes in that backlog, and the target must not end its resync before it has them.
template <class Answer>
static void send_behind_writes(peer_volume& target, command code, const Answer& answer) {
    const auto send = [code, answer](peer_volume& found) {
        found.peer.link.send(channel::meta, found.number, code, answer);
    };
    if (target.peer.link.may_have_backlog() && target.application_in_flight_sectors != 0) {
        target.peer.transfers.when_acknowledged(target.in_this_run(send));
    } else {
        send(target);
    }
}

void resync_runner::answer_request(peer_request& request, int error) {
    peer_volume& target = *request.target;
    if (!peer_.requests.current(request)) {
        peer_.requests.release(request);
        return;
    }
    gate_is_open(target); // it learns that this read has ended
    const const_byte_span data(request.buffer.data(), error == 0 ? request.size : 0);
    const bool by_checksum = request.digest.size > 0 && !target.run.distrusts_checksums;
    const wire::rs_equal_blocks equal =
        request.block_hashes.empty() || target.run.distrusts_checksums
            ? wire::rs_equal_blocks{}
            : equal_blocks(request.sector, data, request.block_hashes);
    const bool clears = is_sync_source(target.state.connection) && !target.run.clears_at_request;
    --target.counters.unacked;
    if (error != 0) {
        count_failed(target, request.sector, request.size);
        peer_.requests.send_ack(request, command::neg_rs_dreply);
    } else if (by_checksum ? checksum_of(data) == request.digest
                           : count_of(equal) == blocks_in(request.size)) {
        if (clears) {
            target.clear_marks(request.sector, request.sectors());
        }
        target.run.same_checksum_bits += request.size / 4096;
        send_behind_writes(
            target, command::rs_is_in_sync,
            wire::block_ack{request.sector, request.block_id, request.size, ++target.sequence});
    } else if (request.thin && all_zero(data)) {
        peer_.link.send(channel::data, target.number, command::rs_deallocated,
                        wire::block_range{request.sector, request.size, 0});
    } else if (count_of(equal) > 0) {
        if (clears) {
            clear_equal(target, equal);
        }
        target.run.same_checksum_bits += count_of(equal);
        send_behind_writes(target, command::rs_equal_blocks, equal);
    } else {
        peer_.link.send_data(target, command::rs_data_reply,
                             {request.sector, wire::block_id_resync}, data, request.buffer);
    }
    // The reply is in the queue: writes in this block may follow it.
    peer_.requests.release(request);
}

// Equal checksums would leave such blocks unwritten, although the source has real zeroes there.
static bool may_be_unallocated(const peer_request& read) {
    if (!read.target->own.has_disk() || !read.target->own.disk->properties.zeroes_may_change) {
        return false;
    }
    const const_byte_span data(read.buffer.data(), read.size);
    for (std::size_t at = 0; at < data.size(); at += 4096) {
        if (all_zero(data.subspan(at, std::min<std::size_t>(4096, data.size() - at)))) {
            return true;
        }
    }
    return false;
}

void resync_runner::send_checksum(peer_request& read) {
    peer_volume& target = *read.target;
    const byte_span data(read.buffer.data(), read.size);
    if (compares_ranges() && read.size > 4096 && peer_.handshake.peer_knows(rule_compares_blocks)) {
        peer_.link.send_data(target, command::rs_compare_request, {read.sector, read.size},
                             replace_by_block_hashes(data), read.buffer);
    } else {
        peer_.link.send(channel::data, target.number, command::csum_rs_request,
                        wire::digest_request{{read.sector, wire::block_id_resync, read.size, 0},
                                             checksum_of(data)});
    }
}

// For a resync that has ended nothing is asked: nobody would take the answer, and writes to the
// block would wait for it.
void resync_runner::checksum_read_done(peer_request& request, int error) {
    peer_volume& target = *request.target;
    if (!peer_.requests.current(request) || request.sync != target.syncs_ended) {
        peer_.requests.release(request);
        return;
    }
    if (error != 0 && (target.run.use_checksums || !request.interval.linked())) {
        count_failed(target, request.sector, request.size);
        left_flight(target, request.size);
        peer_.requests.release(request);
        return;
    }
    const bool sends_checksum = error == 0 && !may_be_unallocated(request);
    if (sends_checksum) {
        send_checksum(request);
    }
    if (!peer_.requests.current(request)) {
        peer_.requests.release(request);
        return;
    }
    // Kept until it is answered.
    target.own.in_flight.erase(request.interval);
    target.own.retry_overlaps = true;
    request.buffer.reset();
    request.what = peer_request::kind::resync_request;
    sends_checksum ? peer_requests::hold_asked(target, request) : ask_for_data(request);
}

void resync_runner::write_acknowledged(peer_volume& target, const wire::block_ack& ack,
                                       bool written) {
    // Who is no source any more marks what it does not send: a late answer takes none of that back.
    if (target.own.disk == nullptr || !is_sync_source(target.state.connection)) {
        return;
    }
    if (written) {
        if (!target.run.clears_at_request) {
            target.clear_marks(ack.sector, ack.size_bytes / 512);
        }
        target.marks.advance(context_.now(), target.bits().weight());
    } else {
        count_failed(target, ack.sector, ack.size_bytes);
    }
}

} // namespace lockstep::replica
