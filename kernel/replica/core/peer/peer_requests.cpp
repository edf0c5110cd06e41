#include "kernel/replica/core/peer/peer_requests.hpp"

#include <algorithm>
#include <memory>

#include <fmt/format.h>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

using wire::command;

namespace {

// Kept back for requests that arrive without data, which can't be made to wait on the stream.
constexpr std::size_t reserved_requests = 512;

// Tells the ranges of asked blocks from others; their owner is the peer_request.
constexpr std::uint8_t asked_tag = 1;

} // namespace

void peer_request::reset() {
    LOCKSTEP_CHECK(!interval.linked() && !extent_held);
    std::destroy_at(this);
    std::construct_at(this);
}

peer_requests::peer_requests(peer& of) : peer_(of), context_(of.context) {}

bool peer_requests::can_take() const {
    return context_.peer_pool.available() > reserved_requests &&
           context_.peer_pool.has_pages_beyond();
}

bool peer_requests::can_ask() const {
    const std::size_t capacity = context_.peer_pool.available() + context_.peer_pool.in_use();
    const std::size_t shared = capacity - std::min(capacity, reserved_requests);
    return context_.peer_pool.available() > reserved_requests + shared / 2 &&
           context_.peer_pool.has_pages_beyond(pool_memory::reserve_objects / 2);
}

peer_request* peer_requests::take(peer_volume& target, peer_request::kind what,
                                  std::uint64_t sector, std::uint32_t size,
                                  std::uint64_t block_id) {
    peer_request* request = context_.peer_pool.take();
    if (request == nullptr) {
        return nullptr;
    }
    request->target = &target;
    request->what = what;
    const bool writes =
        what == peer_request::kind::write || what == peer_request::kind::resync_write;
    request->op = writes ? disk_request::operation::write : disk_request::operation::read;
    request->sector = sector;
    request->size = size;
    request->block_id = block_id;
    request->arrival = ++context_.arrivals;
    request->link_serial = peer_.link.serial;
    request->sync = target.syncs_ended;
    request->begun = context_.now();
    target.own.peer_requests.push_back(*request);
    return request;
}

peer_request* peer_requests::take_or_drop(peer_volume& target, peer_request::kind what,
                                          std::uint64_t sector, std::uint32_t size,
                                          std::uint64_t block_id) {
    peer_request* const request = take(target, what, sector, size, block_id);
    if (request == nullptr) {
        peer_.reconnect("too many requests of the peer");
    }
    return request;
}

void peer_requests::submit(peer_request& request, void (*done)(peer_request&, int)) {
    volume& own = request.target->own;
    disk_request& out = request.disk = {};
    out.op = request.op;
    out.resync = !request.is_write();
    out.fua =
        request.op != disk_request::operation::read && (request.flags & wire::data_flag::fua) != 0;
    out.may_unmap = request.what == peer_request::kind::resync_write ||
                    (request.is_write() && (request.flags & wire::data_flag::discard) != 0);
    out.offset = request.sector * 512;
    out.size = request.size;
    out.memory = request.buffer.data();
    out.owner = &request;
    out.finished = [](disk_request& ended, int error) {
        auto& owner = *static_cast<peer_request*>(ended.owner);
        --owner.target->own.counters.local_pending;
        owner.disk_done(owner, error);
    };
    request.disk_done = done;
    (request.op == disk_request::operation::read ? own.counters.read_sectors
                                                 : own.counters.written_sectors) +=
        request.sectors();
    ++own.counters.local_pending;
    own.disk->submit(out);
}

void peer_requests::release(peer_request& request) {
    peer_volume& target = *request.target;
    target.own.release_range(request.interval);
    leave_log(target.own, request);
    // A read may wait for this write without its ever having begun.
    target.own.retry_overlaps |= request.what == peer_request::kind::write;
    target.own.retry_written |= !target.own.waiting_written.empty();
    target.own.peer_requests.remove(request);
    if (request.disk.under_way()) {
        // Given up: the device may still use its memory.
        request.disk.finished = [](disk_request& done, int) {
            auto& late = *static_cast<peer_request*>(done.owner);
            late.target->peer.context.peer_pool.give_back(late);
        };
        return;
    }
    context_.peer_pool.give_back(request);
}

bool peer_requests::current(const peer_request& request) const {
    const bool is_of_ended_run =
        peer_.link.rules.repeats_runs && request.sync != request.target->syncs_ended &&
        request.what != peer_request::kind::write && request.what != peer_request::kind::read;
    return peer_.link.up && request.link_serial == peer_.link.serial && !is_of_ended_run;
}

void peer_requests::send_ack(peer_request& request, command code) {
    if (!current(request)) {
        return;
    }
    peer_.link.send(channel::meta, request.target->number, code,
                    wire::block_ack{request.sector, request.block_id, request.size,
                                    ++request.target->sequence});
}

bool peer_requests::check_range(peer_volume& target, command code, std::uint64_t sector,
                                std::uint32_t size) {
    const std::uint64_t end = sector + size / 512;
    const std::uint64_t capacity = target.own.size_sectors;
    if (size % 512 == 0 && end >= sector && end <= capacity) {
        return true;
    }
    peer_.protocol_error(fmt::format("{}: sector {} + {} bytes is past the end of the device "
                                     "({} sectors)",
                                     wire::name(code), sector, size, capacity));
    return false;
}

bool peer_requests::find_buffer(peer_request& read) {
    // A third of the buffers stays free for what arrives, which alone makes progress certain.
    buffer_pool& pool = context_.memory.peer;
    const std::size_t needed = read.size + pool.capacity_bytes() / 3;
    // A pool that has only its reserve serves large reads one at a time.
    if (pool.has_free(needed) || pool.used_bytes() == 0) {
        read.buffer = pool.allocate(read.size);
    }
    return static_cast<bool>(read.buffer);
}

void peer_requests::hold_asked(peer_volume& target, peer_request& request) {
    request.interval.owner = &request;
    request.interval.tag = asked_tag;
    target.own.in_flight.insert(request.interval, request.sector, request.sectors());
}

bool peer_requests::is_asked(const interval_set::node& node) {
    return node.tag == asked_tag;
}

peer_request* peer_requests::find_asked(const peer_volume& target, std::uint64_t sector,
                                        peer_request::kind what) {
    peer_request* found = nullptr;
    target.own.in_flight.for_each_overlap(sector, 1, [&](const interval_set::node& node) {
        if (is_asked(node)) {
            auto* const asked = static_cast<peer_request*>(node.owner);
            if (asked->target == &target && asked->what == what && asked->sector == sector) {
                found = asked;
            }
        }
    });
    return found;
}

bool peer_requests::waits_before(const volume& target, const peer_request& request) {
    return target.peer_waiting_overlap.any([&request](const peer_request& each) {
        return (each.is_write() || each.what == peer_request::kind::resync_write) &&
               overlap(each, request);
    });
}

} // namespace lockstep::replica
