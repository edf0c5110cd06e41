#include "kernel/replica/machinery/suspension.hpp"

#include <utility>

#include <fmt/format.h>

#include "kernel/replica/machinery/machinery.hpp"

namespace lockstep::replica {

namespace {

// Longer than the default timeout x ko-count, after which a silent peer is dropped.
constexpr unsigned suspend_seconds_max = 60;
// DRBD's code for an interrupted command.
constexpr int error_interrupted = 129;

bool waits_for_local_disk(const machinery& all) {
    return any_volume(
        all, [](const volume& each) { return each.application_requests.any(is_written_locally); });
}

bool waits_for_peer(const machinery& all) {
    return std::ranges::any_of(
        all.peers, [](const peer* each) { return each->link.up && !each->transfers.drained(); });
}

outcome not_drained(const machinery& all) {
    return refused(
        error_interrupted,
        fmt::format("I/O on {} is suspended, but {} has not completed earlier writes within {} s",
                    all.name, waits_for_local_disk(all) ? "the local disk" : "a peer",
                    suspend_seconds_max),
        "take no snapshot yet: check drbdadm status --statistics, then repeat suspend-io or run "
        "resume-io");
}

} // namespace

suspension::suspension(machinery& all)
    : all_(all), deadline_(all.clock, [this] { answer(not_drained(all_)); }) {}

void suspension::suspend(on_outcome done) {
    const outcome changed =
        outcome_of(request_state(all_, state_change{}.with_suspended_user(true)));
    if (!changed.ok || (!waits_for_local_disk(all_) && !waits_for_peer(all_))) {
        done(changed);
        return;
    }
    waiting_.push_back(std::move(done));
    deadline_.arm_earlier(all_.now() + seconds(suspend_seconds_max));
    all_.hurry_peers();
}

void suspension::check_writes() {
    if (!all_.common.suspended_user) {
        answer(refused(
            error_interrupted,
            fmt::format("I/O on {} was resumed before earlier writes had completed", all_.name),
            "repeat suspend-io"));
    } else if (!waits_for_local_disk(all_) && !waits_for_peer(all_)) {
        answer({});
    }
}

void suspension::answer(const outcome& result) {
    deadline_.cancel();
    for (const on_outcome& done : std::exchange(waiting_, {})) {
        all_.defer([done, result] { done(result); });
    }
}

} // namespace lockstep::replica
