#include "kernel/replica/core/application/write_path.hpp"

#include <algorithm>
#include <cerrno>

#include "kernel/base/marker.hpp"
#include "kernel/replica/core/application/read_path.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

namespace {

// Ids carry the index of the request in the pool and a number that never repeats, so that a
// foreign or late answer is recognised.
constexpr unsigned id_index_bits = 20;

// DRBD flushes after each epoch anyway, and no flush waits for a peer under protocol A or B. A
// flush of one of two Primaries also covers the writes of the other. Under write-back a wrong
// prediction would cost a round trip.
bool gains_by_fua(const volume& target) {
    bool has_peer = false;
    bool waits_for_peer = false;
    bool flushes_peer = false;
    for (const peer_volume* there : target.at) {
        const peer& each = there->peer;
        if (!each.link.up) {
            continue;
        }
        if (!each.handshake.peer_is_lockstep() || each.net.allow_two_primaries ||
            each.net.write_back) {
            return false;
        }
        const bool is_awaited = each.net.protocol == options::protocol::c;
        has_peer = true;
        waits_for_peer |= is_awaited;
        flushes_peer |= is_awaited && !there->answers_stable && sends_data(there->state);
    }
    const bool has_cache =
        target.has_disk() && target.options.disk_flushes && target.disk->properties.has_write_cache;
    return flushes_peer || (has_cache && (waits_for_peer || !has_peer));
}

// False: the request is a flush that has nothing to do.
bool predict_commit(volume& target, io_request& request) {
    const bool is_expected = target.commits.expects_commit() && gains_by_fua(target);
    request.is_commit = is_expected && request.op == io_request::operation::write && !request.fua;
    request.is_durable =
        request.fua && request.op == io_request::operation::write && gains_by_fua(target);
    if (request.op == io_request::operation::flush) {
        return target.commits.flush_begins(is_expected);
    }
    if (request.is_durable) {
        target.commits.durable_write_begins();
    } else if (request.op != io_request::operation::read) {
        target.commits.write_begins(request.is_commit);
    }
    return true;
}

} // namespace

void app_request::reset() {
    LOCKSTEP_CHECK(!interval.linked() && !extent_held && !is_in_stream());
    target = nullptr;
    parent = nullptr;
    buffer.reset();
    left_to_disk.reset();
    memory = nullptr;
    fua = false;
    may_unmap = true;
    local = local_part::none;
    at.reset();
    is_void = false;
    was_refused = false;
    disk_was_lost = false;
    failures = 0;
    disk_is_gone = false;
    postponed = false;
    on_disk_only = false;
    started = false;
    on_disk = false;
    completed = false;
    kept = false;
    block_id = 0;
    ticket = 0;
    early.number = 0;
    early.is_repeated = false;
    disk = {};
    begun = 0;
}

// --- entry ---

void write_path::submit(io_request& request) {
    volume* target = context_.find(request.volume);
    if (target == nullptr) {
        context_.end_io(request, ENODEV);
        return;
    }
    if (context_.common.role != role::primary || context_.demoting()) {
        if (!context_.plane->writes.forward(*target, request)) {
            context_.end_io(request,
                            request.op == io_request::operation::read ? EMEDIUMTYPE : EROFS);
        }
        return;
    }
    const std::uint64_t end = request.offset + request.size;
    const std::uint64_t capacity = target->size_sectors * 512;
    if (end < request.offset || end > capacity) {
        context_.end_io(request, request.op == io_request::operation::read ? EIO : ENOSPC);
        return;
    }
    if (request.offset % 512 != 0 || request.size % 512 != 0) {
        context_.end_io(request, EINVAL);
        return;
    }
    if (!predict_commit(*target, request)) {
        context_.end_io(request, 0);
        return;
    }
    request.first_error = 0;
    target->queued.push(request);
    // Held by the cutting itself until all parts exist.
    request.parts_pending = 1;
    ++target->counters.application;
    pump(*target);
}

void write_path::read_directly(volume& target, io_request& request) {
    request.is_direct = true;
    request.first_error = 0;
    request.parts_pending = 1;
    ++target.counters.application;
    const std::uint32_t of_queue = std::exchange(target.io_cut_bytes, 0);
    bool can_start = !context_.pauses_for_size(target);
    while (can_start && target.io_cut_bytes < request.size) {
        can_start = cut_part(target, request);
    }
    target.io_cut_bytes = of_queue;
    io_part_done(request, can_start ? 0 : EAGAIN);
}

void write_path::pump(volume& target) {
    while (io_request* request = target.queued.front()) {
        if (context_.fails_all(target)) {
            leave_queue(target, EIO);
            continue;
        }
        if (context_.pauses_for_size(target) || target.state.suspended() ||
            !context_.plane->writes.takes_new_requests(target)) {
            return;
        }
        if (!cut_part(target, *request)) {
            marker("no-request-part-free");
            // No part is free: serve_waiting() comes back. Epochs hold completed ones.
            part_wanted_ = true;
            context_.hurry_peers();
            return;
        }
        if (target.io_cut_bytes >= request->size) {
            leave_queue(target, 0);
        }
    }
}

void write_path::leave_queue(volume& target, int error) {
    target.io_cut_bytes = 0;
    io_part_done(target.queued.pop(), error);
}

bool write_path::cut_part(volume& target, io_request& from) {
    if (context_.application_pool.available() == 0 && context_.has_send_buffer()) {
        context_.application_pool.grow(context_.memory.buffered_requests_max);
    }
    app_request* part =
        context_.application_pool.has_pages_beyond() ? context_.application_pool.take() : nullptr;
    if (part == nullptr) {
        return false;
    }
    const std::uint64_t offset = from.offset + target.io_cut_bytes;
    std::uint32_t size = from.size - target.io_cut_bytes;
    if (from.op != io_request::operation::flush) {
        constexpr std::uint64_t extent_bytes = std::uint64_t{format::al_extent_sectors} * 512;
        const std::uint64_t left_in_extent = extent_bytes - offset % extent_bytes;
        size = static_cast<std::uint32_t>(std::min<std::uint64_t>(size, left_in_extent));
        size = std::min(size, context_.plane->writes.part_bytes_max(target, from.op));
    }
    part->at.grow_to(context_.peers.size());
    part->target = &target;
    part->parent = &from;
    part->op = from.op;
    part->fua = from.fua || from.is_commit;
    part->may_unmap = from.may_unmap;
    part->sector = offset / 512;
    part->size = size;
    if (from.buffer) {
        part->buffer = from.buffer;
        part->memory = from.buffer.data() + target.io_cut_bytes;
    }
    part->begun = context_.now();
    target.io_cut_bytes += size;
    ++from.parts_pending;
    target.application_requests.push_back(*part);
    start(*part);
    return true;
}

void write_path::start(app_request& request) {
    volume& target = *request.target;
    const bool has_range = request.op != io_request::operation::flush;
    if (has_range && request.sector + request.sectors() > target.size_sectors) {
        // The device has shrunk since it was asked for.
        request.started = true;
        finish(request, request.op == io_request::operation::read ? EIO : ENOSPC);
        return;
    }
    if (target.write_back.holds(request)) {
        target.waiting_data.push_back(request);
        return;
    }
    switch (request.op) {
    case io_request::operation::read:
        read_path_.start(request);
        return;
    case io_request::operation::flush:
        context_.plane->writes.start_flush(request);
        return;
    default:
        start_write(request);
        return;
    }
}

// --- writes: to the peer and to our disk ---

// Back to the beginning, until the state has moved.
void write_path::hold(app_request& write) {
    volume& target = *write.target;
    if (!write.on_disk_only) {
        leave_log(target, write);
    }
    target.release_range(write.interval);
    target.waiting_data.push_back(write);
}

void write_path::go(app_request& write) {
    volume& target = *write.target;
    if (context_.fails_all(target)) {
        finish(write, EIO);
        return;
    }
    // A change of the size waits for one that has lost a conflict, and still holds the log.
    const bool is_awaited = write.on_disk_only && write.extent_held;
    if ((context_.pauses_for_size(target) && !is_awaited) || target.state.suspended() ||
        !context_.plane->writes.takes_requests(target)) {
        // The state changed while the write waited. In the middle of a handshake it would be
        // neither in the bitmap that the peer was told of, nor sent.
        hold(write);
        return;
    }
    context_.plane->writes.start_write(write);
}

void write_path::assign_block_id(app_request& request) {
    const auto index = context_.application_pool.index_of(request);
    request.block_id = (++next_id_ << id_index_bits) | index;
}

app_request* write_path::find(std::uint64_t block_id) const {
    app_request* request =
        context_.application_pool.at(block_id & ((std::uint64_t{1} << id_index_bits) - 1));
    return request != nullptr && request->block_id == block_id && block_id != 0 ? request : nullptr;
}

void write_path::submit_local(app_request& request) {
    volume& target = *request.target;
    disk_request& out = request.disk;
    out = {};
    out.op = request.op;
    out.fua = request.fua;
    out.may_unmap = request.may_unmap;
    out.offset = request.sector * 512;
    out.size = request.size;
    out.memory = request.memory;
    out.owner = &request;
    request.submitter = this;
    out.finished = [](disk_request& done, int error) {
        auto& finished = *static_cast<app_request*>(done.owner);
        finished.submitter->finish_local(finished, error);
    };
    for (peer_volume* each : target.at) {
        each->pace.throttle().application_used(request.sectors());
    }
    ++target.counters.local_pending;
    request.on_disk = true;
    bool may_start = true;
    for (peer_volume* each : target.at) {
        may_start &= !request.is_write() || each->remote_log.admit(request);
    }
    may_start ? target.disk->submit(out) : target.waiting_remote_log.push_back(request);
}

void write_path::retry_remote_log(volume& target) {
    while (app_request* write = target.waiting_remote_log.front()) {
        if (!target.has_disk()) {
            target.waiting_remote_log.remove(*write);
            finish_local(*write, EIO);
        } else if (std::ranges::all_of(target.at, [write](const peer_volume* each) {
                       return each->remote_log.covers(*write);
                   })) {
            target.waiting_remote_log.remove(*write);
            target.disk->submit(write->disk);
        } else {
            return;
        }
    }
}

} // namespace lockstep::replica
