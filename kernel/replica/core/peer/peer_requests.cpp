#include "kernel/replica/core/peer/peer_requests.hpp"

#include <algorithm>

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
    target = nullptr;
    what = kind::write;
    mark = own_mark::none;
    op = disk_request::operation::write;
    block_id = 0;
    sequence = 0;
    flags = 0;
    thin = false;
    failed = false;
    is_counted = false;
    acknowledge = nullptr;
    ticket = 0;
    arrival = 0;
    of = nullptr;
    epoch_serial = 0;
    buffer.reset();
    digest = {};
    disk = {};
    link_serial = 0;
    sync = 0;
    begun = 0;
}

peer_requests::peer_requests(peer& of) : peer_(of), context_(of.context) {}

bool peer_requests::can_take() const {
    return context_.peer_pool.available() > reserved_requests;
}

bool peer_requests::can_ask() const {
    const std::size_t capacity = context_.peer_pool.available() + context_.peer_pool.in_use();
    const std::size_t shared = capacity - std::min(capacity, reserved_requests);
    return context_.peer_pool.available() > reserved_requests + shared / 2;
}

peer_request* peer_requests::take(peer_volume& target, peer_request::kind what) {
    peer_request* request = context_.peer_pool.take();
    if (request == nullptr) {
        return nullptr;
    }
    request->target = &target;
    request->what = what;
    request->arrival = ++context_.arrivals;
    request->link_serial = peer_.link.serial;
    request->sync = target.syncs_ended;
    request->begun = context_.now();
    target.own.peer_requests.push_back(*request);
    return request;
}

void peer_requests::release(peer_request& request) {
    peer_volume& target = *request.target;
    if (request.interval.linked()) {
        target.own.in_flight.erase(request.interval);
        target.own.retry_overlaps = true;
    }
    request.interval.owner = nullptr;
    request.interval.tag = 0;
    if (request.extent_held) {
        request.extent_held = false;
        if (target.own.disk != nullptr && target.own.disk->log != nullptr) {
            const std::uint32_t first = activity_log::extent_of_sector(request.sector);
            const std::uint32_t last =
                activity_log::extent_of_sector(request.sector + request.sectors() - 1);
            target.own.retry_slots |= target.own.disk->leave_log(first, last, request.by_intent);
        }
    }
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
    wire::block_ack ack;
    ack.sector = request.sector;
    ack.block_id = request.block_id;
    ack.size_bytes = request.size;
    ack.sequence = ++request.target->sequence;
    peer_.link.send(channel::meta, request.target->number, code, ack);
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
    if (pool.free_bytes() >= read.size + pool.capacity_bytes() / 3) {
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
