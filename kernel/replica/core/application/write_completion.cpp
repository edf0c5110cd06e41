// The second half of a write's way: the answers of disk and peer, and what is reported when.
#include <cerrno>
#include <utility>

#include "kernel/replica/core/application/read_path.hpp"
#include "kernel/replica/core/application/write_path.hpp"
#include "kernel/replica/core/disk/disks.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

void write_path::finish_local(app_request& request, int error) {
    volume& target = *request.target;
    --target.counters.local_pending;
    request.on_disk = false;
    if (request.local != local_part::pending) {
        // Given up meanwhile (forced detach); only now may its memory be used again.
        request.left_to_disk.reset();
        if (request.completed && !request.kept) {
            request.buffer.reset();
        }
        retire(request);
        return;
    }
    request.local = error == 0 ? local_part::done : local_part::failed;
    for (peer* each : context_.peers) {
        each->sent.clear_if_settled(request);
    }
    if (error != 0) {
        if (request.op != io_request::operation::flush && target.disk != nullptr) {
            target.disk->mark_for_all(request.sector, request.sectors());
        }
        using failed_operation = disk_management::failed_operation;
        const auto what = request.op == io_request::operation::read    ? failed_operation::read
                          : request.op == io_request::operation::flush ? failed_operation::flush
                                                                       : failed_operation::write;
        disks_.io_error(target, what, request.sector, error);
        request.failures += target.has_disk(disk::up_to_date) ? 1 : 0;
    }
    if (request.op == io_request::operation::read) {
        read_path_.local_done(request);
        return;
    }
    // An overlapping write of the peer may have waited for our disk, not for the peer's answer.
    target.retry_overlaps |= !target.peer_waiting_overlap.empty();
    if (error == 0 && write_back::may_report(request)) {
        target.write_back.report(request);
        io_part_done(*std::exchange(request.parent, nullptr), 0);
    }
    context_.plane->writes.local_part_ended(request);
}

bool write_path::may_be_lost(const app_request& write) {
    return write.completed && !write.kept && !write.target->has_disk(disk::up_to_date);
}

// --- completion ---

// As if it had only now been asked for: it waits for good data, or fails for want of them.
void write_path::begin_again(app_request& write) {
    for (peer* each : context_.peers) {
        peer_half& half = write.at[each->id];
        if (half.of != nullptr) {
            each->transfers.completed(write);
            std::exchange(half.of, nullptr)->requests.remove(write);
        }
        each->congestion.left(write);
        half.net = net_part::none;
        half.net_done = true;
        half.lacks_it = false;
        half.log_number = half.awaited_receipt = 0;
    }
    write.disk_was_lost = false;
    write.is_void = false;
    write.started = false;
    write.local = local_part::none;
    hold(write);
    write.target->retry_data = true;
}

// Disk and peers are done with it: a resync of these blocks, which may be what lets it end, does
// not wait for it. Its epochs end here as well, or the peers would seem to owe an answer.
void write_path::park(app_request& request) {
    request.target->retry_slots |= !request.target->waiting_slot.empty();
    request.target->release_range(request.interval);
    for (peer* each : context_.peers) {
        each->transfers.completed(request);
    }
}

void write_path::check_complete(app_request& request) {
    context_.plane->writes.check_complete(request);
}

void write_path::complete(app_request& request, int error) {
    LOCKSTEP_CHECK(!request.completed);
    request.completed = true;
    request.kept = error == 0 && context_.plane->writes.keeps_data(request);
    request.target->writes_kept += request.kept ? 1 : 0;
    if (!request.kept && (!request.on_disk || request.left_to_disk)) {
        request.buffer.reset();
    }
    volume& target = *request.target;
    if (request.on_disk_only) {
        for (peer* each : context_.peers) {
            each->sent.mark_out_of_sync(request);
        }
    }
    target.release_range(request.interval);
    io_request* parent = std::exchange(request.parent, nullptr);
    for (peer* each : context_.peers) {
        if (request.at[each->id].of == nullptr) {
            continue;
        }
        each->transfers.completed(request);
        // Extents and parts come back when the peer has acknowledged the epoch.
        if (!target.waiting_slot.empty() || context_.application_pool.available() == 0 ||
            !context_.application_pool.has_pages_beyond()) {
            each->transfers.hurry();
        }
    }
    parent != nullptr ? io_part_done(*parent, error) : target.write_back.ended(request, error);
    target.retry_overlaps = true;
}

void write_path::finish(app_request& request, int error) {
    const write_back& cache = request.target->write_back;
    if (request.op == io_request::operation::flush && error == 0) {
        if (cache.has_failed()) {
            error = EIO;
        } else if (cache.must_repeat(request)) {
            begin_again(request);
            return;
        }
    }
    complete(request, error);
    retire(request);
}

static bool has_ended_for_user_and_peers(const app_request& request) {
    return request.completed && !request.is_in_stream() &&
           !request.at.any(
               [](const peer_half& half) { return !half.net_done || half.of != nullptr; });
}

// A disk that was dropped by force may never return its requests. They only hold memory then.
bool write_path::idle(const volume& target) {
    return target.queued.empty() && !target.application_requests.any([](const app_request& each) {
        return !each.on_disk || each.local == local_part::pending ||
               !has_ended_for_user_and_peers(each);
    });
}

void write_path::retire(app_request& request) {
    if (request.on_disk || !has_ended_for_user_and_peers(request)) {
        return;
    }
    volume& target = *request.target;
    leave_log(target, request);
    target.writes_kept -= request.kept ? 1 : 0;
    target.application_requests.remove(request);
    context_.application_pool.give_back(request);
    part_is_back_ |= part_wanted_;
}

void write_path::io_part_done(io_request& request, int error) {
    if (error != 0 && request.first_error == 0) {
        request.first_error = error;
    }
    LOCKSTEP_CHECK(request.parts_pending > 0);
    if (--request.parts_pending == 0) {
        if (volume* target = context_.find(request.volume)) {
            --target->counters.application;
            if (request.op != io_request::operation::read && request.is_durable) {
                target->commits.durable_write_ended(request.first_error == 0);
            } else if (request.op != io_request::operation::read) {
                target->commits.ended(request.first_error == 0);
            }
        }
        context_.end_io(request, request.first_error);
    }
}

} // namespace lockstep::replica
