// Reads of the peer: its disk is gone, or was never good.
#include "kernel/replica/core/peer/peer_reads.hpp"

#include <cerrno>

#include "kernel/replica/core/disk/disks.hpp"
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
    peer_request* read = peer_.requests.take_or_drop(
        target, peer_request::kind::read, request.sector, request.size_bytes, request.block_id);
    if (read == nullptr) {
        return;
    }
    ++target.counters.unacked;
    begin(*read);
}

void peer_reads::refuse(volume_number number, const wire::block_request& request) {
    peer_.link.send(channel::meta, number, command::neg_dreply,
                    wire::block_ack{request.sector, request.block_id, request.size_bytes, 0});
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
    peer_requests::submit(
        read, [](peer_request& ended, int error) { ended.target->peer.reads.done(ended, error); });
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
            peer_.link.send_data(target, command::data_reply, {read.sector, read.block_id},
                                 {read.buffer.data(), read.size}, read.buffer);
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
