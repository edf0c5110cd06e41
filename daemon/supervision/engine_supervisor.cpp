#include "daemon/supervision/engine_supervisor.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "agent/status/health.hpp"

namespace lockstep::supervision {

namespace {

using action = remedy::action;
using control::connection_snapshot;
using control::snapshot;
using control::volume_snapshot;

constexpr instant stall_min = 2 * second;
constexpr instant stall_remembered_for = 10 * second;
constexpr instant silence_reported_after = 3 * second;
constexpr instant silence_killed_after = 8 * second;
constexpr std::uint64_t disk_dropped_after_ms = 30'000;
constexpr instant backoff_forgotten_after = 600 * second;
constexpr instant errors_transient_for = 70 * second;
constexpr instant errors_forgiven_every = 3600 * second;
constexpr instant late_answer = 100 * millisecond;
constexpr std::uint64_t late_disk_ms = 600; // between two samples
constexpr std::uint32_t late_keeper_ms = 800;
constexpr unsigned doublings_max = 6;

constexpr const char* check_disk = "Check the disk and dmesg there";

bool has_good_peer(const snapshot& state, const volume_snapshot& volume) {
    return std::ranges::any_of(state.connections, [&](const connection_snapshot& each) {
        return each.peer_device(volume.volume).state.peer_disk == state::disk::up_to_date;
    });
}

const char* how_to_restart(const engine_context& context) {
    if (context.is_managed && context.is_pacemakers) {
        return "Pacemaker restarts it; if it stays so, see crm_mon -1";
    }
    return context.is_managed
               ? "lockstepd restarts it; if it stays so, see journalctl -u lockstepd there"
               : "Stop the users of the device there, kill lockstep-engine if it still runs, and "
                 "run drbdadm up";
}

// Neither its data nor its vote keeps a Primary running.
bool is_dispensable(const snapshot& state) {
    const auto has_peer_in = [&state](state::role role) {
        return std::ranges::count(state.connections, role, &connection_snapshot::peer_role) != 0;
    };
    return !has_peer_in(state::role::primary) ||
           (!has_peer_in(state::role::unknown) &&
            std::ranges::all_of(state.volumes,
                                [&](const auto& each) { return has_good_peer(state, each); }));
}

// A slow `drbdadm up` leaves a volume without a disk for long, and only an error tells it apart.
fault fault_of_detached(const std::string& resource, const volume_snapshot& volume) {
    if (volume.state.disk == state::disk::attaching) {
        return {"disk", resource,
                fmt::format("the disk of volume {} is being attached", volume.volume),
                "If that lasts, check the disk and dmesg there"};
    }
    return {"disk", resource, fmt::format("the disk of volume {} is detached", volume.volume),
            volume.disk_errors != 0
                ? "Repair or replace it, then run drbdadm attach there"
                : "Unless drbdadm up or attach is still running there, run drbdadm attach"};
}

void report_link_security(const snapshot& state, diagnosis& found) {
    for (const connection_snapshot& each : state.connections) {
        if (std::string text = each.security_warning; !text.empty()) {
            text.pop_back(); // its full stop
            found.faults.push_back({"link-security", state.resource, text,
                                    "drbdsetup status --verbose there shows each connection",
                                    severity::degraded});
            return;
        }
    }
}

} // namespace

bool backoff::is_due(bool holds, instant now) {
    if (!holds) {
        due_at_ = arbiter::never;
    } else if (due_at_ == arbiter::never) {
        times_ = now - last_due_ > backoff_forgotten_after ? 0 : times_;
        due_at_ = now + (first_ << std::min(times_, doublings_max));
    }
    if (now < due_at_) {
        return false;
    }
    ++times_;
    last_due_ = now;
    due_at_ = arbiter::never;
    return true;
}

diagnosis engine_supervisor::examine(const engine_sample& sample, const engine_context& context,
                                     instant now) {
    diagnosis found;
    tell_pacemaker(sample, context, found);
    if (restart_.is_due(sample.has_died && context.is_managed && !context.is_pacemakers &&
                            context.services_are_stopped,
                        now)) {
        found.remedies.push_back(
            {action::start_engine, "starting the engine, because it has died"});
    }
    if (sample.has_died) {
        found.faults.push_back(
            {"engine", resource_, "the engine has died", how_to_restart(context)});
    } else if (sample.silent_for >= silence_reported_after) {
        found.faults.push_back({"engine", resource_,
                                "the engine does not answer, so its state may be stale",
                                how_to_restart(context)});
        if (context.is_managed && sample.silent_for >= silence_killed_after) {
            found.remedies.push_back(
                {action::kill_engine,
                 fmt::format("killing the engine, because it has not answered for {} s",
                             sample.silent_for / second)});
        }
    }
    if (sample.has_died || sample.silent_for >= stall_min) {
        distrusted_until_ = sample.has_died ? 0 : now + stall_remembered_for;
    }
    if (!found.faults.empty()) {
        stall_shown_until_ = 0; // the fault itself stays listed
    }
    if (!sample.state || !found.faults.empty()) {
        return found;
    }
    if (const auto before = std::exchange(successor_, sample.successor);
        before && sample.successor != 0 && sample.successor != *before) {
        replacement_shown_until_ = now + recovery_shown_for;
        distrusted_until_ = stall_shown_until_ = 0; // they were of its predecessor
    }
    if (now < distrusted_until_) {
        found.faults.push_back(
            {"engine", resource_, "the engine has stalled within the last 10 s", check_load});
    }
    const snapshot& state = *sample.state;
    if (context.forced_demotion_failed && state.role == state::role::primary) {
        found.remedies.push_back(
            {action::kill_engine, "killing the engine, because the forced demotion has failed"});
    }
    examine_speed(sample, now, found);
    examine_keeper(state, context, found);
    report_link_security(state, found);
    for (const volume_snapshot& each : state.volumes) {
        examine_disk(state, each, context, now, found);
    }
    const bool waits_in_vain = context.is_managed && !state.is_mesh && state.suspended_fencing &&
                               state.role == state::role::primary && !context.fence_handler.waits;
    fence_handler_is_stuck_ &= waits_in_vain;
    if (fence_handler_.is_due(waits_in_vain, now)) {
        fence_handler_is_stuck_ = true;
        found.remedies.push_back({action::restart_fence_handler,
                                  "restarting the fence-peer handler, because writes wait for it"});
    }
    if (fence_handler_is_stuck_) {
        found.faults.push_back(
            {"fence-handler", resource_,
             "writes wait for the fence-peer handler, which does not ask lockstepd",
             "Check the fence-peer line of drbd.conf with lockstep doctor"});
    }
    report_brief_faults(state, context, now, found);
    return found;
}

// Only for a Primary, whose services Pacemaker has to stop before it restarts the replica. The
// report for a Secondary can overlap with a restart after Pacemaker's own monitor. It then gets the
// call number of that start, and the next DC restarts the replica again, in the middle of a
// failover.
void engine_supervisor::tell_pacemaker(const engine_sample& sample, const engine_context& context,
                                       diagnosis& found) {
    was_primary_ = sample.state ? sample.state->role == state::role::primary : was_primary_;
    const bool has_failed =
        sample.has_died || (sample.state && !sample.state->keeper_fault.empty());
    is_pacemaker_told_ &= has_failed;
    if (has_failed && was_primary_ && context.is_managed && context.is_pacemakers &&
        !std::exchange(is_pacemaker_told_, true)) {
        found.remedies.push_back(
            {action::tell_pacemaker, fmt::format("telling Pacemaker that the {} has failed",
                                                 sample.has_died ? "engine" : "keeper")});
    }
}

// The engine counts an answer of this daemon a moment later, or never if the handler was killed.
bool engine_supervisor::has_fence_handler_failed(std::uint32_t failures, std::uint32_t void_answers,
                                                 instant now) {
    if (now >= failures_expected_until_) {
        failures_expected_ = 0;
    }
    if (const std::uint32_t known = std::exchange(void_answers_, void_answers);
        known != void_answers) {
        failures_expected_ += void_answers - known;
        failures_expected_until_ = now + recovery_shown_for;
    }
    const std::uint32_t before = std::exchange(fence_peer_failures_, failures).value_or(failures);
    const std::uint32_t added = failures - std::min(before, failures);
    const std::uint32_t explained = std::min(added, failures_expected_);
    failures_expected_ -= explained;
    return added > explained;
}

void engine_supervisor::report_brief_faults(const snapshot& state, const engine_context& context,
                                            instant now, diagnosis& found) {
    if (now < replacement_shown_until_) {
        found.faults.push_back(
            {"engine", resource_, "the engine was replaced within the last minute",
             "Unless that was drbdsetup restart-engine, see its log there", severity::recovered});
    }
    if (!state.keeper_fault.empty()) {
        keeper_stall_shown_until_ = 0;
    } else if (state.keeper_silent_ms >= late_keeper_ms) {
        keeper_stall_shown_until_ = now + recovery_shown_for;
    }
    if (now < keeper_stall_shown_until_) {
        found.faults.push_back({"keeper", resource_,
                                "the keeper has stalled within the last minute", check_load,
                                severity::recovered});
    }
    if (has_fence_handler_failed(state.fence_peer_failures, context.fence_handler.void_answers,
                                 now)) {
        fence_peer_failure_shown_until_ = now + recovery_shown_for;
    }
    if (now < fence_peer_failure_shown_until_ && !fence_handler_is_stuck_) {
        found.faults.push_back({"fence-handler", resource_,
                                "the fence-peer handler has failed within the last minute",
                                "The engine's log there has its exit code", severity::recovered});
    }
}

void engine_supervisor::examine_speed(const engine_sample& sample, instant now, diagnosis& found) {
    if (std::max(sample.answer_took, sample.silent_for) >= second) {
        stall_shown_until_ = now + recovery_shown_for;
    }
    speed_.note(std::max(sample.answer_took, sample.silent_for) >= late_answer);
    if (speed_.is_slow()) {
        found.faults.push_back({"engine", resource_,
                                "the engine is slow: it often takes over 0.1 s to answer",
                                check_load, severity::degraded});
    } else if (now < stall_shown_until_ && found.faults.empty()) {
        found.faults.push_back({"engine", resource_,
                                "the engine has stalled for over 1 s within the last minute",
                                check_load, severity::recovered});
    }
    for (const volume_snapshot& each : sample.state->volumes) {
        watched_disk& disk = disks_[each.volume];
        const std::uint64_t before = std::exchange(disk.stalled_ms, each.disk_stalled_ms);
        disk.speed.note(each.disk_stalled_ms >= before + late_disk_ms ||
                        each.disk_silent_ms >= late_disk_ms);
        if (disk.speed.is_slow() && each.attached && !is_hung(each)) {
            found.faults.push_back(
                {"disk", resource_,
                 fmt::format("the disk {} is slow: it often takes over 0.25 s to answer",
                             each.backing_device),
                 check_disk, severity::degraded});
        }
    }
}

// Only the keeper knows how to remove the devices, so it is replaced together with its engine.
void engine_supervisor::examine_keeper(const snapshot& state, const engine_context& context,
                                       diagnosis& found) const {
    if (state.keeper_fault.empty()) {
        return;
    }
    found.obstacle = "the engine's keeper " + state.keeper_fault;
    found.faults.push_back({"keeper", resource_, found.obstacle, how_to_restart(context)});
    const bool is_unused =
        state.role == state::role::primary ? context.must_step_down : is_dispensable(state);
    if (context.is_managed && !context.is_pacemakers && context.services_are_stopped && is_unused) {
        if (state.keeper_pid != 0) {
            found.remedies.push_back(
                {action::kill_keeper, "killing the keeper, because it does not answer"});
        }
        found.remedies.push_back(
            {action::kill_engine, "killing the engine, to restart it with a new keeper"});
    }
}

// A disk that keeps returning errors, or that a person has detached, stays detached.
void engine_supervisor::examine_detached(watched_disk& disk, const volume_snapshot& volume,
                                         instant now) {
    if (!disk.attached || disk.has_hung) {
        return;
    }
    const bool has_failed =
        std::exchange(disk.attached->disk_errors, volume.disk_errors) < volume.disk_errors;
    if (volume.detach_requested) {
        disk.attach_until = 0;
    } else if (has_failed && now >= disk.errors_forgiven_from &&
               volume.disk.on_io_error == options::on_io_error::detach) {
        disk.attach_until = now + errors_transient_for;
        disk.errors_forgiven_from = now + errors_forgiven_every;
    }
}

void engine_supervisor::examine_disk(const snapshot& state, const volume_snapshot& volume,
                                     const engine_context& context, instant now, diagnosis& found) {
    watched_disk& disk = disks_[volume.volume];
    const bool is_detached = volume.state.disk <= state::disk::failed && !volume.client;
    const bool was_detached = std::exchange(disk.was_detached, is_detached);
    if (is_hung(volume)) {
        found.faults.push_back({"disk",
                                resource_,
                                fmt::format("the disk {} does not answer", volume.backing_device),
                                check_disk,
                                severity::failed,
                                {},
                                fault_cause::disk_hangs});
        if (volume.disk_silent_ms >= disk_dropped_after_ms && volume.disk.disk_timeout_ds == 0 &&
            !volume.disk.written.disk_timeout && has_good_peer(state, volume) &&
            !context.peer_disk_hangs) {
            disk.attached = volume;
            disk.has_hung = true;
            disk.attach_until = arbiter::never;
            found.remedies.push_back(
                {action::detach_disk,
                 fmt::format("detaching the disk {}, because it has not answered for {} s",
                             volume.backing_device, volume.disk_silent_ms / 1000),
                 volume});
        }
    } else if (is_detached && !disk.has_hung && context.missing_disks.contains(volume.volume)) {
        found.faults.push_back(
            {"disk", resource_,
             fmt::format("the disk {} does not exist", context.missing_disks.at(volume.volume)),
             "Activate or connect it. After a boot drbd-late-disk waits for it; otherwise run "
             "drbdadm attach there"});
    } else if (is_detached && (was_detached || disk.has_hung)) {
        examine_detached(disk, volume, now);
        found.faults.push_back(
            disk.has_hung ? fault{"disk", resource_,
                                  fmt::format("the disk {} hung, and is detached until it answers",
                                              disk.attached->backing_device),
                                  check_disk}
                          : fault_of_detached(resource_, volume));
    } else if (volume.state.disk >= state::disk::inconsistent) {
        disk.attached = volume;
        disk.has_hung = false;
        disk.attach_until = 0;
    }
    if (volume.disk_unreadable && !is_detached) {
        found.faults.push_back(
            {"disk", resource_,
             fmt::format("the idle disk {} cannot be read", volume.backing_device), check_disk});
    }
    found.disk_hangs |= disk.has_hung;
    if (disk.attach.is_due(is_detached && now < disk.attach_until &&
                               (disk.has_hung || context.is_managed) &&
                               !context.disk_is_being_probed,
                           now)) {
        found.remedies.push_back({action::attach_disk,
                                  fmt::format("attaching the disk {} as soon as it answers",
                                              disk.attached->backing_device),
                                  *disk.attached});
    }
}

} // namespace lockstep::supervision
