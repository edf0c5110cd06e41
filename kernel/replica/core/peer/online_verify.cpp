#include "kernel/replica/core/peer/online_verify.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "kernel/replica/core/helpers.hpp"
#include "kernel/replica/core/integrity/digests.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

using wire::command;

namespace {

constexpr std::uint64_t block_sectors = 8;
constexpr std::uint64_t unknown = ~std::uint64_t{0};

std::uint64_t blocks_of(const peer_volume& target) {
    return (target.own.size_sectors + block_sectors - 1) / block_sectors;
}

} // namespace

online_verify::online_verify(peer& with, helpers& handlers)
    : peer_(with), context_(with.context), helpers_(handlers) {}

void online_verify::start(peer_volume& target, std::uint64_t start_sector,
                          std::uint64_t stop_sector, const on_outcome& done) {
    if (start_sector != verify_from_where_it_stopped) {
        target.verify_start_sector = start_sector / block_sectors * block_sectors;
    }
    target.verify_stop_sector = stop_sector;
    context_.plane->syncs.start_verify(target, done);
}

void online_verify::at_change(peer_volume& target, const state::volume_state& before,
                              const state::volume_state& after) {
    if (!is_verify(before.connection) && is_verify(after.connection)) {
        begun(target);
    } else if (is_verify(before.connection) && !is_verify(after.connection)) {
        target.resync_timer.cancel();
        interrupted(target);
    }
}

// The next verify begins at the first block that was not compared; at the start if all were.
void online_verify::interrupted(peer_volume& target) {
    std::uint64_t reached = target.run.position * block_sectors;
    for (peer_request* each : target.own.peer_requests) {
        if (each->target == &target && each->what == peer_request::kind::verify_read) {
            reached = std::min(reached, each->sector);
        }
    }
    if (reached > 0) {
        context_.log(log_level::info, target,
                     fmt::format("Online Verify reached sector {}", reached));
    }
    target.verify_start_sector = reached;
}

void online_verify::begun(peer_volume& target) {
    target.reset_run();
    const std::uint64_t blocks = blocks_of(target);
    target.run.start_sector = unknown; // VerifyT: known with the first request
    target.run.left_bits = blocks;
    if (target.state.connection == connection::verify_s) {
        const std::uint64_t first = std::min(target.verify_start_sector / block_sectors, blocks);
        target.run.position = first;
        target.run.start_sector = first * block_sectors;
        target.run.stop_sector = peer_.link.rules.has_verify_stop_sector()
                                     ? std::min(target.verify_stop_sector, target.own.size_sectors)
                                     : target.own.size_sectors;
        target.run.left_bits = blocks - first;
        target.pace.configure(context_.plane->syncs.options_for(target), peer_.net.max_buffers);
        target.pace.lift_default_limit_while_idle(false);
        target.pace.start(context_.now());
        target.resync_timer.arm(context_.now());
        context_.log(log_level::info, target,
                     fmt::format("Starting Online Verify from sector {}", target.run.start_sector));
    }
    target.run.total_bits = target.run.left_bits;
    target.marks.start(context_.now(), target.run.total_bits);
}

void online_verify::tick(peer_volume& target) {
    if (target.state.connection != connection::verify_s || target.own.disk == nullptr ||
        !peer_.link.up) {
        return;
    }
    const instant now = context_.now();
    target.marks.advance(now, target.run.left_bits);
    std::uint32_t allowed = target.pace.blocks_now(now, target.run.in_flight_sectors);
    while (allowed > 0 && ask_next(target)) {
        target.pace.requested(now, 1);
        --allowed;
    }
    target.resync_timer.arm(target.pace.next_at(now));
    check_finished(target);
}

bool online_verify::ask_next(peer_volume& target) {
    const std::uint64_t sector = target.run.position * block_sectors;
    if (sector >= target.run.stop_sector || sector >= target.own.size_sectors) {
        return false;
    }
    const auto size = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(block_sectors, target.own.size_sectors - sector) * 512);
    if (!peer_.requests.can_ask() || target.own.in_flight.overlaps(sector, size / 512)) {
        return false; // a write is on its way there: the block's turn comes with the next tick
    }
    peer_request* read = peer_.requests.take(target, peer_request::kind::verify_read, sector, size);
    LOCKSTEP_CHECK(read != nullptr);
    if (peer_.reads.write_on_its_way(*read)) {
        peer_.requests.release(*read);
        return false; // it has come, and waits for its turn: ours comes behind it
    }
    // What our disk has of a write that begins again is no difference that stays.
    read->failed = peer_.conflicts.differs_by_postponed(*read);
    // The application's writes wait until the answer has been compared; the peer's go on, as the
    // answer may wait for them, and spoil the comparison.
    peer_requests::hold_asked(target, *read);
    ++target.run.position;
    ++target.run.in_flight;
    target.run.in_flight_sectors += read->sectors();
    peer_.link.send(channel::data, target.number, command::ov_request,
                    wire::block_request{sector, wire::block_id_resync, size, 0});
    return peer_.link.up;
}

void online_verify::requested(peer_volume& target, const wire::block_request& request) {
    if (request.size_bytes == 0 ||
        request.sector + request.size_bytes / 512 > target.own.size_sectors) {
        peer_.protocol_error("OV_REQUEST: past the end of the device");
        return;
    }
    if (target.run.start_sector == unknown) {
        target.run.start_sector = request.sector;
        const std::uint64_t blocks = blocks_of(target);
        target.run.left_bits = blocks - std::min(blocks, request.sector / block_sectors);
        target.run.total_bits = target.run.left_bits;
        target.marks.start(context_.now(), target.run.total_bits);
        context_.log(log_level::info, target,
                     fmt::format("Online Verify start sector: {}", request.sector));
    }
    peer_request* read =
        peer_.requests.take_or_drop(target, peer_request::kind::verify_reply, request.sector,
                                    request.size_bytes, request.block_id);
    if (read == nullptr) {
        return;
    }
    ++target.counters.unacked;
    peer_.resync.retry(*read);
}

void online_verify::answer(peer_request& request, int error) {
    peer_volume& target = *request.target;
    if (peer_.requests.current(request)) {
        --target.counters.unacked;
        // Frozen, a write may wait for ever to begin again, and with it the peer's application
        // would. (The in-kernel DRBD takes no such answer, and would never end its verify.)
        const bool no_use =
            peer_.handshake.peer_is_lockstep() && peer_.conflicts.differs_by_postponed(request);
        if (error != 0) {
            peer_.requests.send_ack(request, command::neg_rs_dreply);
        } else if (no_use) {
            peer_.requests.send_ack(request, command::rs_cancel);
        } else {
            wire::digest_request out;
            out.block = {request.sector, request.block_id, request.size, 0};
            out.of_block = digest_of(peer_.net.verify_alg, {request.buffer.data(), request.size});
            peer_.link.send(channel::data, target.number, command::ov_reply, out);
        }
    }
    peer_.requests.release(request);
}

void online_verify::read_done(peer_request& request, int error) {
    if (request.what == peer_request::kind::verify_reply) {
        answer(request, error);
        return;
    }
    peer_volume& target = *request.target;
    const bool current =
        peer_.requests.current(request) && target.state.connection == connection::verify_s;
    const std::uint64_t sector = request.sector;
    const std::uint32_t size = request.size;
    const bool written_meanwhile = request.failed;
    const bool same = written_meanwhile ||
                      (error == 0 && digest_of(peer_.net.verify_alg,
                                               {request.buffer.data(), size}) == request.digest);
    peer_.requests.release(request);
    if (!current) {
        return;
    }
    if (error != 0 && peer_.link.rules.repeats_runs) {
        // As for a block that the peer cannot read: on-io-error handles the disk.
        ++target.run.skipped_bits;
        peer_.link.send(channel::meta, target.number, command::ov_result,
                        wire::block_ack{sector, wire::block_id_skipped, size, ++target.sequence});
        compared(target, sector, size, true);
        tick(target);
        return;
    }
    conclude(target, sector, size, same);
}

void online_verify::conclude(peer_volume& target, std::uint64_t sector, std::uint32_t size,
                             bool same) {
    peer_.link.send(channel::meta, target.number, command::ov_result,
                    wire::block_ack{sector,
                                    same ? wire::block_id_in_sync : wire::block_id_out_of_sync,
                                    size, ++target.sequence});
    compared(target, sector, size, same);
    tick(target);
}

// The block that waits for this answer; null if none does.
peer_request* online_verify::find_asked(peer_volume& target, std::uint64_t sector) const {
    peer_request* asked =
        peer_requests::find_asked(target, sector, peer_request::kind::verify_read);
    const bool waits =
        asked != nullptr && asked->digest.size == 0 && peer_.requests.current(*asked);
    return waits ? asked : nullptr;
}

void online_verify::reply_received(peer_volume& target, const wire::digest_request& reply) {
    peer_request* asked = find_asked(target, reply.block.sector);
    if (asked == nullptr) {
        if (!peer_.link.rules.repeats_runs) {
            peer_.protocol_error("OV_REPLY for a block that was not asked for");
        }
        return;
    }
    asked->digest = reply.of_block;
    peer_.resync.retry(*asked);
}

bool online_verify::refused(peer_volume& target, const wire::block_ack& ack, bool cancelled) {
    peer_request* asked = find_asked(target, ack.sector);
    if (asked == nullptr) {
        return false;
    }
    const std::uint32_t size = asked->size;
    peer_.requests.release(*asked);
    // The disk that refuses may be the reason why the verify has ended.
    if (target.state.connection != connection::verify_s) {
        return true;
    }
    if (cancelled ? peer_.link.rules.peer_is_drbd_9 : peer_.link.rules.repeats_runs) {
        ++target.run.skipped_bits; // and it waits for no result
        compared(target, ack.sector, size, true);
        tick(target);
    } else if (cancelled) {
        conclude(target, ack.sector, size, true); // a write is going to make it so
    } else {
        // Not known to be equal counts as out of sync.
        compared(target, ack.sector, size, false);
        tick(target);
    }
    return true;
}

void online_verify::compared(peer_volume& target, std::uint64_t sector, std::uint32_t size,
                             bool same) {
    if (!same) {
        ++target.run.out_of_sync_bits;
        target.has_differences = true;
        if (target.own.disk != nullptr) {
            target.bits().set(sector, size / 512);
            context_.plane->scrubs.difference_found(target);
        }
        context_.log(log_level::error, target,
                     fmt::format("Out of sync: start={}, size={} (sectors)", sector, size / 512));
    }
    if (target.run.left_bits > 0) {
        --target.run.left_bits;
    }
    if (target.run.in_flight > 0) {
        --target.run.in_flight;
        target.run.in_flight_sectors -=
            std::min<std::uint64_t>(target.run.in_flight_sectors, size / 512);
        target.pace.arrived(size / 512);
    }
}

void online_verify::result_received(peer_volume& target, const wire::block_ack& ack) {
    if (target.state.connection != connection::verify_t) {
        return;
    }
    const bool is_skipped = ack.block_id == wire::block_id_skipped;
    target.run.skipped_bits += is_skipped ? 1 : 0;
    compared(target, ack.sector, ack.size_bytes,
             is_skipped || ack.block_id == wire::block_id_in_sync);
    target.marks.advance(context_.now(), target.run.left_bits);
    if (target.run.left_bits == 0) {
        finish(target);
    }
}

void online_verify::check_finished(peer_volume& target) {
    const std::uint64_t sector = target.run.position * block_sectors;
    const bool asked_all = sector >= target.run.stop_sector || sector >= target.own.size_sectors;
    if (target.state.connection == connection::verify_s && asked_all && target.run.in_flight == 0) {
        finish(target);
    }
}

void online_verify::finish(peer_volume& target) {
    if (target.run.finishing) {
        return;
    }
    target.run.finishing = true;
    target.resync_timer.cancel();
    peer_.keepalive.ping(target.while_present([this](peer_volume& found, bool answered) {
        if (answered && found.run.finishing) {
            end(found);
        }
    }));
}

void online_verify::end(peer_volume& target) {
    if (!is_verify(target.state.connection)) {
        return;
    }
    const std::uint64_t found = target.run.out_of_sync_bits;
    context_.log(log_level::info, target,
                 fmt::format("Online verify done: {} block(s) of 4 KiB out of sync", found));
    if (target.run.skipped_bits > 0) {
        context_.log(
            log_level::notice, target,
            fmt::format("{} block(s) were not compared: they were unreadable, or near a write "
                        "on DRBD 9. Check the log for I/O errors, and verify again",
                        target.run.skipped_bits));
    }
    // The difference may have been repaired from a third disk.
    const bool are_equal = found == 0 && target.run.skipped_bits == 0 &&
                           target.run.left_bits == 0 && target.run.total_bits == blocks_of(target);
    target.has_differences &= !are_equal;
    if (found > 0 && target.own.has_disk()) {
        target.own.disk->store_bitmap();
    }
    target.reset_run();
    force_state(target, change_to(connection::connected));
    if (found > 0) {
        helpers_.call_for_peer("out-of-sync", target, {});
    }
}

void online_verify::link_lost(peer_volume& target) {
    for (peer_request* each : target.own.peer_requests) {
        // Those whose read is under way end by themselves.
        if (each->target == &target && each->what == peer_request::kind::verify_read &&
            each->digest.size == 0) {
            peer_.requests.release(*each);
        }
    }
}

} // namespace lockstep::replica
