#include "kernel/replica/core/peer/resync.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

namespace {

bool disks_take_part(const state::volume_state& at) {
    return at.disk >= disk::inconsistent && at.peer_disk >= disk::inconsistent;
}

// No application waits for this disk.
bool gets_writes_asynchronously(const volume& own) {
    return own.state.role != role::primary &&
           std::ranges::none_of(own.at,
                                [](const peer_volume* each) {
                                    return each->state.peer_role == role::primary &&
                                           each->peer.net.protocol != options::protocol::a;
                                }) &&
           std::ranges::any_of(own.at, [](const peer_volume* each) {
               return each->state.peer_role == role::primary;
           });
}

} // namespace

bool is_sync_source(connection value) {
    return value == connection::sync_source || value == connection::paused_sync_s;
}

bool is_sync_target(connection value) {
    return value == connection::sync_target || value == connection::paused_sync_t;
}

bool is_resync_running(connection value) {
    return is_sync_source(value) || is_sync_target(value);
}

bool is_syncing(connection value) {
    return value > connection::connected && value < connection::ahead &&
           value != connection::verify_s && value != connection::verify_t;
}

// A handler that does not exist, or is no program, refuses nothing: so a shell says it.
bool handler_allows_resync(int exit_code, bool as_source) {
    return exit_code == 0 || exit_code == 126 || exit_code == 127 || (as_source && exit_code == 3);
}

resync_runner::resync_runner(peer& with, disk_management& disks)
    : peer_(with), context_(with.context), disks_(disks) {}

// --- beginning ---

void resync_runner::configure_pace(peer_volume& target) {
    options::disk_options wanted = context_.plane->syncs.options_for(target);
    const bool has_gate = wanted.c_min_rate_kib == options::disk_options{}.c_min_rate_kib &&
                          !wanted.written.c_min_rate && is_resync_running(target.state.connection);
    if (has_gate != target.run.gate.has_value()) {
        target.run.gate = has_gate ? std::optional(resync_gate{}) : std::nullopt;
    }
    wanted.c_min_rate_kib = has_gate ? 0 : wanted.c_min_rate_kib;
    target.pace.configure(wanted, peer_.net.max_buffers);
    target.pace.lift_default_limit_while_idle(has_gate);
}

bool resync_runner::gate_is_open(peer_volume& target) const {
    if (!target.run.gate || gets_writes_asynchronously(target.own)) {
        return true;
    }
    const volume& own = target.own;
    // Suspended requests may be waiting for this very resync.
    resync_gate::activity seen{own.counters.application > 0 && !own.state.suspended(),
                               target.run.in_flight > 0,
                               target.pace.throttle().application_sectors()};
    for (peer_request* each = own.peer_requests.front();
         each != nullptr && !(seen.application && seen.resync);
         each = own.peer_requests.after(*each)) {
        seen.application |= each->what == peer_request::kind::write && each->disk.under_way();
        seen.resync |= each->what == peer_request::kind::resync_read && each->disk.under_way();
    }
    target.run.gate->sample(context_.now(), seen);
    return target.run.gate->is_open(context_.now());
}

void resync_runner::started(peer_volume& target) {
    target.reset_run();
    target.run.total_bits = target.bits().weight();
    target.run.device_bits = target.bits().bits();
    target.run.use_checksums = !peer_.net.csums_alg.empty() &&
                               peer_.link.rules.has_checksum_resync() &&
                               (!peer_.net.csums_after_crash_only || target.own.crashed_primary);
    target.marks.start(context_.now(), target.run.total_bits);
    configure_pace(target);
    target.pace.start(context_.now());
    context_.log(log_level::info, target,
                 fmt::format("Began resync as {} (will sync {} KB [{} bits set]).",
                             state::name(target.state.connection), target.run.total_bits * 4,
                             target.run.total_bits));
    context_.world.changed();
}

void resync_runner::options_changed(peer_volume& target) {
    configure_pace(target);
    if (is_sync_target(target.state.connection)) {
        tick(target);
    }
}

void resync_runner::at_change(peer_volume& target, const state::volume_state& before,
                              const state::volume_state& after) {
    const bool ends = is_syncing(before.connection) && !is_syncing(after.connection);
    // After a resize a handler runs before the connection state moves.
    const bool cut_off = target.run.helper_running && !disks_take_part(after);
    if (ends || cut_off) {
        abandon(target);
    }
    const bool was_paused = before.connection == connection::paused_sync_s ||
                            before.connection == connection::paused_sync_t;
    const bool is_paused = after.connection == connection::paused_sync_s ||
                           after.connection == connection::paused_sync_t;
    if (!was_paused && is_paused) {
        target.marks.pause(context_.now());
        target.resync_timer.cancel();
        if (!target.reads_throttled.empty()) { // see tick()
            target.resync_timer.arm(context_.now());
        }
    } else if (was_paused && !is_paused && is_resync_running(after.connection)) {
        target.marks.resume(context_.now());
        target.pace.start(context_.now());
        target.resync_timer.arm(context_.now());
    }
}

// --- the end ---

void resync_runner::check_finished(peer_volume& target) {
    if (target.state.connection != connection::sync_target || target.own.disk == nullptr ||
        target.run.in_flight > 0 || target.run.helper_running ||
        peer_.transfers.owes_peer(target.own)) {
        return;
    }
    if (target.bits().weight() > target.run.failed_bits) {
        return;
    }
    // A copied block can be newer than writes that still wait for their epoch. Until those are
    // written, the disk holds a state that the Primary never had.
    if (peer_.net.protocol == options::protocol::a &&
        peer_writes::writes_until(target.own, target.run.answered_behind)) {
        target.resync_timer.arm_earlier(context_.now() + milliseconds(5));
        return;
    }
    finish(target);
}

void resync_runner::finish(peer_volume& target) {
    if (target.run.finishing || !is_resync_running(target.state.connection)) {
        return;
    }
    target.run.finishing = true;
    target.resync_timer.cancel();
    context_.plane->syncs.all_copied(target);
}

void resync_runner::log_end(const peer_volume& target) const {
    const auto progress = target.marks.progress(context_.now(), target.bits().weight());
    context_.log(log_level::info, target,
                 fmt::format("Resync done (total {} sec; paused {} sec; {} K/sec)",
                             progress.seconds_running + progress.seconds_paused,
                             progress.seconds_paused, progress.average_kib));
}

void resync_runner::cancel(peer_volume& target) {
    target.run.finishing = false;
    target.run.helper_running = false;
    target.resync_timer.cancel();
    for (peer_request* each : target.own.peer_requests) {
        if (each->target == &target && each->what == peer_request::kind::resync_request) {
            peer_.requests.release(*each);
        }
    }
    intrusive_list<peer_request, in_waiting> throttled;
    throttled.append(target.reads_throttled);
    while (peer_request* each = throttled.pop_front()) {
        target.counters.unacked -= std::min(target.counters.unacked, 1U);
        peer_.requests.release(*each);
    }
}

// Whatever was begun for this run (a handler, a store, a PING) ends without consequence, and the
// bitmaps that were on their way are of no use to the next one.
void resync_runner::abandon(peer_volume& target) {
    ++target.syncs_ended;
    context_.plane->syncs.run_abandoned(target);
    cancel(target);
    peer_.exchange.stop(target);
    target.reset_run();
}

} // namespace lockstep::replica
