#include "kernel/replica/machinery.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/plane.hpp"
#include "kernel/replica/scrub/job.hpp"

#include <algorithm>
#include <utility>

#include <fmt/compile.h>
#include <fmt/format.h>

namespace lockstep::replica {
namespace {

// How long a demotion waits for the last requests.
constexpr instant idle_wait_max = 10 * nanoseconds_per_second;

} // namespace

machinery::machinery(std::string given_name, ports& out, memory_pools pools,
                     const options::resource_options& given, std::uint32_t read_lease_ms)
    : name(std::move(given_name)), world(out), incarnation(out.now() | 1), memory(pools),
      resource_options(given), application_pool(pools.application_requests_max, pools.filling),
      peer_pool(pools.peer_requests_max, pools.filling), peer(*this, only_peer, read_lease_ms),
      helpers(*this), disks(*this), writes(*this), reads(*this), moves(*this), order(*this),
      removal(*this), suspension(*this), checkpoints(*this), plane(&pair::plane()),
      pair(std::make_unique<pair_control>(*this)),
      idle_deadline_(clock, [this] { answer_idle(false); }) {}

machinery::~machinery() = default;

bool machinery::idle() const {
    return std::ranges::all_of(
               peers, [](const replica::peer* each) { return each->transfers.drained(); }) &&
           std::ranges::all_of(volumes,
                               [](const auto& entry) { return write_path::idle(*entry.second); });
}

void machinery::wait_idle(std::function<void(bool)> done) {
    hurry_peers();
    waiting_idle_.push_back(std::move(done));
    if (!idle() && common.suspended() && !pair->fencing.superseded() && !mesh) {
        answer_idle(false);
    } else if (!idle_deadline_.armed()) {
        idle_deadline_.arm(now() + idle_wait_max);
    }
}

void machinery::answer_idle(bool reached) {
    idle_deadline_.cancel();
    auto waiting = std::move(waiting_idle_);
    waiting_idle_.clear();
    for (auto& each : waiting) {
        each(reached);
    }
}

volume* machinery::find(volume_number number) const {
    const auto found = volumes.find(number);
    return found == volumes.end() ? nullptr : found->second.get();
}

// What was noted in the volume during the event.
void machinery::settle(volume& target) {
    if (std::exchange(target.check_gate, false)) {
        writes.check_gate(target);
    }
    if (std::exchange(target.retry_overlaps, false)) {
        // The peer's first: ours may have lost against one of them.
        peer_writes::retry_overlaps(target);
        writes.retry_overlaps(target);
    }
    if (std::exchange(target.retry_written, false)) {
        peer_writes::end_waits(target);
    }
    if (std::exchange(target.retry_slots, false)) {
        writes.retry_slots(target);
        if (std::exchange(target.peer_wants_slot, false)) {
            peer_writes::retry_log(target);
        }
    }
    if (std::exchange(target.retry_data, false)) {
        writes.retry_waiting_data(target);
    }
    if (std::exchange(target.retry_pump, false)) {
        writes.pump(target);
    }
}

void machinery::hurry_peers() {
    for (replica::peer* each : peers) {
        each->transfers.hurry();
    }
}

void machinery::run_deferred() {
    while (!deferred_.empty()) {
        auto action = std::move(deferred_.front());
        deferred_.pop_front();
        action();
    }
}

void machinery::settle() {
    if (settling_) {
        return;
    }
    settling_ = true;
    bool again = true;
    bool is_first_round = true;
    while (again) {
        run_deferred();
        const bool mesh_has_moved =
            mesh && mesh::settle(*this, std::exchange(is_first_round, false));
        pair->reads.settle();
        for (auto& [number, each] : volumes) {
            settle(*each);
            disks.maybe_release(*each);
            moves.proceed(*each);
        }
        if (!waiting_idle_.empty() && idle()) {
            answer_idle(true);
        }
        pair->handshake.settle();
        if (scrub_job && !scrub_job->proceed()) {
            scrub_job.reset();
        }
        removal.settle();
        suspension.settle();
        writes.serve_waiting();
        peer_reads::serve_waiting(*this);
        for (replica::peer* each : peers) {
            each->link.resume_receiving();
        }
        again = !deferred_.empty() || mesh_has_moved || (mesh && mesh->is_due) ||
                std::ranges::any_of(volumes, [](const auto& entry) {
                    const volume& each = *entry.second;
                    return each.check_gate || each.retry_overlaps || each.retry_slots ||
                           each.retry_data || each.retry_pump || each.retry_written;
                });
    }
    std::erase_if(buried_, [](const auto& disk) { return disk->outstanding() == 0; });
    settling_ = false;
}

void machinery::submit_disk(local_disk& disk, disk_request& request) {
    LOCKSTEP_CHECK(request.finished != nullptr && request.disk == &disk);
    world.submit(request);
}

void machinery::disk_done(disk_request& request, int error) {
    LOCKSTEP_CHECK(request.disk != nullptr);
    request.disk->ended(request);
    request.finished(request, error);
}

void machinery::bury(std::unique_ptr<local_disk> disk) {
    if (disk != nullptr) {
        disk->abandon();
        buried_.push_back(std::move(disk));
    }
}

bool machinery::is_buried(volume_number number) const {
    return std::ranges::any_of(buried_, [&](const auto& disk) {
        return disk->number() == number && disk->outstanding() > 0;
    });
}

void machinery::log(log_level level, std::string_view text) const {
    fmt::memory_buffer line;
    fmt::format_to(fmt::appender(line), FMT_COMPILE("{}: "), name);
    line.append(text);
    world.log(level, {line.data(), line.size()});
}

void machinery::log(log_level level, const volume& about, std::string_view text) const {
    fmt::memory_buffer line;
    fmt::format_to(fmt::appender(line), FMT_COMPILE("{}/{} drbd{}: "), name, about.number,
                   about.minor);
    line.append(text);
    world.log(level, {line.data(), line.size()});
}

void machinery::log(log_level level, const peer_volume& about, std::string_view text) const {
    plane->identifies_peers&& about.peer.node_ids
        ? log(level, about.own, fmt::format("{}: {}", about.peer.label(), text))
        : log(level, about.own, text);
}

} // namespace lockstep::replica
