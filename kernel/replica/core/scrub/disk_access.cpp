#include "kernel/replica/core/scrub/disk_access.hpp"

#include <cerrno>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "kernel/replica/core/disk/disks.hpp"
#include "kernel/replica/core/scrub/runner.hpp"

namespace lockstep::replica::scrub {

namespace {

using kind = peer_request::kind;

bool is_allowed(const peer_request& request) {
    const peer_volume& there = *request.target;
    return there.own.has_disk(disk::up_to_date) && there.own.move == nullptr &&
           request.sector + request.sectors() <= there.own.size_sectors &&
           there.peer.requests.current(request) &&
           (request.what == kind::own_scrub || may_lead(there));
}

bool has_known_difference(const volume& target, std::uint64_t sector, std::uint64_t sectors) {
    return std::ranges::any_of(target.at, [&](const peer_volume* each) {
        return target.context.plane->scrubs.may_have_differences(*each) &&
               target.disk->keeps_bitmap(each->peer.id) && each->bits().any_in(sector, sectors);
    });
}

void answer(peer_request& request, int error) {
    peer_volume& there = *request.target;
    wire::scrub_reply reply{request.block_id, error == 0 && is_allowed(request)};
    const bool has_read = reply.has_succeeded && request.op == disk_request::operation::read;
    buffer_ref block;
    if (has_read && request.flags == wire::scrub_op::fetch) {
        block = request.buffer;
    } else if (has_read) {
        reply.has_marks = has_known_difference(there.own, request.sector, request.sectors());
        for (std::uint32_t at = 0; at < request.size; at += wire::scrub_block_bytes) {
            reply.hashes.at(at / wire::scrub_block_bytes) = hash_of(
                {request.buffer.data() + at, std::min(wire::scrub_block_bytes, request.size - at)});
        }
    }
    const bool is_own = request.what == kind::own_scrub;
    const bool is_awaited = !is_own && request.link_serial == there.peer.link.serial;
    const wire::data_header head{.sector = request.sector, .block_id = request.block_id};
    // The reply needs a buffer, so this one goes back first.
    there.peer.requests.release(request);
    if (is_own && there.peer.context.scrubs.running) {
        there.peer.context.scrubs.running->answered(nullptr, reply, std::move(block));
    } else if (is_awaited && block) {
        send_block(there, head, block);
    } else if (is_awaited) {
        there.peer.link.send(channel::data, there.number, wire::command::scrub_reply, reply);
    }
}

void disk_answered(peer_request& request, int error) {
    using failed = disk_management::failed_operation;
    volume& target = request.target->own;
    if (error != 0 && target.has_disk()) {
        target.disk->mark_for_all(request.sector, request.sectors());
        target.context.scrubs.disks.io_error(
            target, request.op == disk_request::operation::read ? failed::read : failed::write,
            request.sector, error);
    }
    answer(request, error);
}

void record(volume& target, const wire::scrub_request& said) {
    const resource_context& context = target.context;
    peer_volume* const named = context.plane->scrubs.find_peer(target, said.node_id);
    const std::uint64_t end = said.sector + said.bytes / 512;
    if (named == nullptr || !is_in_sync(*named) || !target.disk->keeps_bitmap(named->peer.id) ||
        end > target.size_sectors) {
        return;
    }
    peer_volume& there = *named;
    there.clear_marks(said.sector, end - said.sector);
    for (std::uint64_t sector = said.sector, rest = said.differing; sector < end;
         sector += 8, rest >>= 1U) {
        if ((rest & 1U) != 0) {
            there.bits().set(sector, 1);
            context.plane->scrubs.difference_found(there);
        }
    }
    there.has_differences =
        said.differing != 0 || (there.has_differences && there.bits().weight() != 0);
    target.disk->store_bitmap();
    context.plane->states.reconsider(*target.owner);
    context.world.changed();
}

} // namespace

// A CRC would not do: all blocks that end in their own CRC, as ext4's metadata do, have the same.
std::uint64_t hash_of(const_byte_span block) {
    return XXH3_64bits(block.data(), block.size());
}

void send_block(peer_volume& to, const wire::data_header& head, const buffer_ref& block) {
    to.peer.link.send_data(to, wire::command::scrub_data, head, block.bytes(), block);
}

// Without a free request there is no answer, and the job times out.
void serve(peer_volume& there, kind whose, const wire::scrub_request& asked) {
    if (asked.op == wire::scrub_op::record) {
        if (whose == kind::own_scrub || may_lead(there)) {
            record(there.own, asked);
        }
    } else if (peer_request* const read =
                   there.peer.requests.take(there, whose, asked.sector, asked.bytes, asked.id)) {
        read->flags = asked.op;
        retry(*read);
    }
}

void retry(peer_request& read) {
    peer_volume& there = *read.target;
    const bool follows_writes =
        read.what == kind::scrub && read.flags == wire::scrub_op::hash_after_writes;
    if (!is_allowed(read)) {
        answer(read, EIO);
    } else if (follows_writes && there.peer.reads.write_on_its_way(read)) {
        read.buffer.reset();
        there.own.peer_waiting_overlap.push_back(read);
    } else if (!read.buffer && !there.peer.requests.find_buffer(read)) {
        there.own.reads_waiting.push_back(read);
    } else {
        peer_requests::submit(read, disk_answered);
    }
}

// The block gets the content that it should have had, so no log or bitmap has to know.
void repair(peer_volume& there, kind whose, const wire::data_header& head, buffer_ref block) {
    peer_request* const write =
        there.peer.requests.take(there, whose, head.sector, block.size(), head.block_id);
    if (write == nullptr) {
        return;
    }
    write->op = disk_request::operation::write;
    write->buffer = std::move(block);
    // A repair that waited could be overtaken by a later write.
    if (!is_allowed(*write) ||
        (whose == kind::scrub && there.peer.reads.write_on_its_way(*write))) {
        answer(*write, EIO);
        return;
    }
    there.own.in_flight.insert(write->interval, write->sector, write->sectors());
    write->flags = wire::data_flag::fua;
    peer_requests::submit(*write, disk_answered);
}

} // namespace lockstep::replica::scrub
