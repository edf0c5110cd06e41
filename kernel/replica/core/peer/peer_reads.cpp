// Reads of the peer: its disk is gone, or was never good.
#include "kernel/replica/core/peer/peer_reads.hpp"

#include <cerrno>

#include "kernel/replica/core/disk/disks.hpp"
#include "kernel/replica/core/integrity/digests.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

using wire::command;

peer_reads::peer_reads(peer& of, disk_management& disks)
    : peer_(of), context_(of.context), disks_(disks) {}

void peer_reads::requested(peer_volume& target, const wire::block_request& request) {
    if (!peer_.requests.check_range(target, command::data_request, request.sector,
                                    request.size_bytes)) {
        return;
    }
    peer_request* read = peer_.requests.take(target, peer_request::kind::read);
    if (read == nullptr) {
        peer_.reconnect("too many requests of the peer");
        return;
    }
    read->op = disk_request::operation::read;
    read->sector = request.sector;
    read->size = request.size_bytes;
    read->block_id = request.block_id;
    ++target.counters.unacked;
    begin(*read);
}

void peer_reads::refuse(volume_number number, const wire::block_request& request) {
    wire::block_ack ack;
    ack.sector = request.sector;
    ack.block_id = request.block_id;
    ack.size_bytes = request.size_bytes;
    peer_.link.send(channel::meta, number, command::neg_dreply, ack);
}

// The peer's application may have been told that an earlier write is done (protocols A and B): a
// read does not overtake it.
bool peer_reads::write_on_its_way(const peer_request& read) const {
    const volume& target = read.target->own;
    return target.in_flight.overlaps(read.sector, read.sectors()) ||
           peer_requests::waits_before(target, read) || peer_.epochs.hold_write_over(read);
}

void peer_reads::begin(peer_request& read) {
    peer_volume& target = *read.target;
    if (target.own.state.disk != disk::up_to_date || target.own.disk == nullptr) {
        done(read, EIO);
        return;
    }
    if (!context_.plane->reads.may_serve(read) || write_on_its_way(read)) {
        target.own.peer_waiting_overlap.push_back(read);
        return;
    }
    if (!read.buffer && !peer_.requests.find_buffer(read)) {
        target.own.reads_waiting.push_back(read);
        return;
    }
    peer_.resync.submit_read(read, [](disk_request& done, int error) {
        auto& finished = *static_cast<peer_request*>(done.owner);
        --finished.target->own.counters.local_pending;
        finished.target->peer.reads.done(finished, error);
    });
}

void peer_reads::done(peer_request& read, int error) {
    peer_volume& target = *read.target;
    if (error != 0 && read.disk.finished != nullptr) {
        if (target.own.disk != nullptr) {
            target.bits().set(read.sector, read.sectors());
        }
        disks_.io_error(target.own, disk_management::failed_operation::read, read.sector, error);
    }
    if (peer_.requests.current(read)) {
        --target.counters.unacked;
        if (error != 0) {
            peer_.requests.send_ack(read, command::neg_dreply);
        } else {
            wire::data_header head;
            head.sector = read.sector;
            head.block_id = read.block_id;
            target.counters.sent_sectors += read.sectors();
            const auto digest =
                digest_of(peer_.handshake.integrity_algorithm(), {read.buffer.data(), read.size});
            peer_.link.send_data(target.number, command::data_reply, head, digest,
                                 read.buffer.data(), read.size, read.buffer);
        }
    }
    peer_.requests.release(read);
}

void peer_reads::serve_waiting(const resource_context& context) {
    for (const auto& [number, target] : context.volumes) {
        while (peer_request* read = target->reads_waiting.front()) {
            if (!read->target->peer.requests.find_buffer(*read)) {
                return;
            }
            target->reads_waiting.remove(*read);
            if (read->what == peer_request::kind::read) {
                read->target->peer.reads.begin(*read);
            } else {
                read->target->peer.resync.retry(*read);
            }
        }
    }
}

} // namespace lockstep::replica
