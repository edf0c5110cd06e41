// Requests that wait: for a state, a good copy of the data, an overlap or the activity log; and
// what lets them go on or ends them.
#include <algorithm>
#include <cerrno>
#include <utility>

#include "kernel/replica/core/application/read_path.hpp"
#include "kernel/replica/core/application/write_path.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

void write_path::check_gate(volume& target) {
    for (app_request* each : target.application_requests) {
        // A read has nothing to hold back: it ends with its answer.
        if (each->started && !each->completed && each->op != io_request::operation::read) {
            check_complete(*each);
        }
    }
}

void write_path::state_moved(volume& target) {
    target.commits.invalidate();
    if (context_.common.role != role::primary) {
        target.write_back.role_ended();
    }
    target.retry_pump = true;
    target.retry_data = !target.waiting_data.empty();
    target.check_gate = true;
}

void write_path::thawed() {
    for (auto& [number, each] : context_.volumes) {
        state_moved(*each);
    }
}

void write_path::gate_moved() {
    for (auto& [number, each] : context_.volumes) {
        each->check_gate = true;
    }
}

// Requests that found no good copy of the data: begin again, now that something has changed.
void write_path::retry_waiting_data(volume& target) {
    if (context_.fails_all(target)) {
        end_waiting(target, EIO);
        return;
    }
    if (context_.pauses_for_size(target) || target.state.suspended() ||
        !context_.plane->writes.takes_requests(target)) {
        return;
    }
    intrusive_list<app_request, in_waiting> waiting;
    waiting.append(target.waiting_data);
    while (app_request* request = waiting.pop_front()) {
        request->started = false;
        target.release_range(request->interval);
        start(*request);
    }
}

// In turn: a volume with a long queue takes all that there are.
void write_path::serve_waiting() {
    while (std::exchange(part_is_back_, false) && !context_.volumes.empty()) {
        part_wanted_ = false;
        const auto first = context_.volumes.upper_bound(served_first_);
        served_first_ =
            first == context_.volumes.end() ? context_.volumes.begin()->first : first->first;
        std::for_each(first, context_.volumes.end(), [this](auto& entry) { pump(*entry.second); });
        std::for_each(context_.volumes.begin(), first,
                      [this](auto& entry) { pump(*entry.second); });
    }
}

void write_path::fail_waiting(volume& target, int error) {
    if (context_.resource_options.on_no_data_accessible == options::on_no_data::suspend_io) {
        // Frozen until a disk or a peer with the data is back (or resume-io by hand).
        force_state(context_, state_change{}.with_suspended_no_data(true));
        return;
    }
    end_waiting(target, error);
}

// What came while I/O was frozen and was not begun.
void write_path::end_queued(volume& target, int error) {
    while (!target.queued.empty()) {
        leave_queue(target, error);
    }
}

void write_path::end_waiting(volume& target, int error) {
    while (app_request* request = target.waiting_data.pop_front()) {
        request->started = true;
        finish(*request, error);
    }
}

void write_path::disk_given_up(volume& target) {
    retry_remote_log(target);
    // Whoever waits for the activity log of that disk goes on without it.
    intrusive_list<app_request, in_waiting> waiting;
    waiting.append(target.waiting_log);
    waiting.append(target.waiting_slot);
    for (app_request* each : target.application_requests) {
        each->extent_held = false;
        each->disk_is_gone = true;
        if (each->on_disk && each->local == local_part::pending && target.detach_forced) {
            each->local = local_part::failed;
            if (each->op == io_request::operation::read) {
                read_path_.disk_given_up(*each);
            } else {
                context_.plane->writes.local_part_ended(*each);
            }
        }
    }
    while (app_request* write = waiting.pop_front()) {
        go(*write);
    }
    target.check_gate = true;
}

} // namespace lockstep::replica
