#include "kernel/replica/machinery/machinery.hpp"

#include <algorithm>
#include <utility>

namespace lockstep::replica {
namespace {

// How long a demotion waits for the last requests.
constexpr instant idle_wait_max = 10 * nanoseconds_per_second;

std::vector<std::unique_ptr<peer>> one_peer(machinery& all, std::uint32_t lease_ms) {
    std::vector<std::unique_ptr<peer>> made;
    made.push_back(std::make_unique<peer>(all, peer_id{}, lease_ms));
    return made;
}

} // namespace

machinery::machinery(std::string given_name, ports& out, memory_pools pools,
                     const options::resource_options& given, std::uint32_t lease_ms)
    : resource_context(std::move(given_name), out, pools, given, scrub_runner),
      owned_peers_(one_peer(*this, lease_ms)), helpers(*this),
      disks(*this, writes, moves, helpers, checkpoints), writes(*this, reads, disks),
      reads(*this, writes), moves(*this, writes), order(*this), removal(*this), suspension(*this),
      restart(*this), checkpoints(*this), scrub_runner(disks, helpers), read_lease_ms(lease_ms),
      idle_deadline_(clock, [this] { idle_wait_expired(); }) {
    peers.push_back(owned_peers_.front().get());
}

machinery::~machinery() {
    drop_pending_work();
}

peer::peer(machinery& resource, peer_id which, std::uint32_t read_lease_ms)
    : all(resource), context(resource), id(which), sockets(resource.world.link_to(which)),
      link(*this), receiver(*this, all.reads, all.checkpoints), keepalive(*this),
      lease(*this, read_lease_ms), transfers(*this, all.writes), sent(*this, all.writes),
      requests(*this), epochs(*this, all.disks), writes(*this, all.disks), reads(*this, all.disks),
      conflicts(*this), handshake(*this), exchange(*this), resync(*this, all.disks),
      verify(*this, all.helpers), congestion(*this), offer(*this) {}

volume::volume(machinery& all, volume_number which, std::uint32_t device_minor,
               std::size_t free_slot)
    : owner(&all), context(all), number(which), minor(device_minor), slot(free_slot),
      commits(all.memory.commit_pattern) {}

static void add_peer_volume(volume& target, peer& with) {
    target.peer_volumes.push_back(std::make_unique<peer_volume>(target, with));
    target.at.push_back(target.peer_volumes.back().get());
}

peer& machinery::add_peer() {
    peer& added = *owned_peers_.emplace_back(
        std::make_unique<peer>(*this, static_cast<peer_id>(peers.size()), read_lease_ms));
    peers.push_back(&added);
    for (std::size_t index = 0; app_request* each = application_pool.at(index); ++index) {
        each->at.grow_to(peers.size());
    }
    for (auto& [number, each] : volumes) {
        add_peer_volume(*each, added);
    }
    return added;
}

volume& machinery::add_volume(volume_number number, std::uint32_t minor) {
    std::vector<bool> is_taken(volumes.size() + 1);
    for (const auto& [other, each] : volumes) {
        if (each->slot < is_taken.size()) {
            is_taken[each->slot] = true;
        }
    }
    const auto slot = std::find(is_taken.begin(), is_taken.end(), false) - is_taken.begin();
    auto made = std::make_unique<volume>(*this, number, minor, static_cast<std::size_t>(slot));
    made->state = common;
    made->state.disk = disk::diskless;
    for (peer* each : peers) {
        add_peer_volume(*made, *each);
        made->at.back()->state.peer_disk = disk::unknown;
    }
    return *volumes.emplace(number, std::move(made)).first->second;
}

bool machinery::idle() const {
    return std::ranges::all_of(
               peers, [](const replica::peer* each) { return each->transfers.drained(); }) &&
           all_volumes(*this, [](const volume& each) { return write_path::idle(each); });
}

void machinery::wait_idle(bool may_wait, std::function<void(bool)> done) {
    hurry_peers();
    for (peer* remote : peers) {
        remote->each_volume([](peer_volume& each) { each.remote_log.release_writes(); });
    }
    waiting_idle_.push_back(std::move(done));
    if (!idle() && !may_wait) {
        answer_idle(false);
    } else if (!idle_deadline_.armed()) {
        idle_deadline_.arm(now() + idle_wait_max);
    }
}

// A send buffer may take longer to drain.
void machinery::idle_wait_expired() {
    const bool drains = std::ranges::any_of(peers, [this](replica::peer* each) {
        return !each->transfers.drained() && each->link.last_progress() + idle_wait_max > now();
    });
    drains ? idle_deadline_.arm(now() + idle_wait_max) : answer_idle(false);
}

void machinery::answer_idle(bool reached) {
    idle_deadline_.cancel();
    for (auto& each : std::exchange(waiting_idle_, {})) {
        each(reached);
    }
}

// What was noted in the volume during the event.
void machinery::settle(volume& target) {
    for (peer_volume* each : target.at) {
        each->remote_log.settle();
        each->held_log.settle();
        each->crash_marks.settle();
        each->lag.settle();
    }
    writes.retry_remote_log(target);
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
    if (target.disk != nullptr) {
        target.disk->settle();
    }
}

void machinery::run_rounds() {
    bool again = true;
    bool is_first_round = true;
    while (again) {
        run_deferred();
        access.watch_caches();
        again = plane->begin_round(std::exchange(is_first_round, false));
        for (auto& [number, each] : volumes) {
            settle(*each);
            disks.maybe_release(*each);
            moves.proceed(*each);
        }
        if (!waiting_idle_.empty() && idle()) {
            answer_idle(true);
        }
        scrub_runner.settle();
        removal.settle();
        suspension.settle();
        writes.serve_waiting();
        peer_reads::serve_waiting(*this);
        access.settle();
        again |= plane->end_round();
        rollback.settle();
        for (replica::peer* each : peers) {
            each->copies.settle();
            each->link.follow_options();
            each->link.resume_receiving();
        }
        again = again || has_deferred() || any_volume(*this, [](const volume& each) {
                    return each.check_gate || each.retry_overlaps || each.retry_slots ||
                           each.retry_data || each.retry_pump || each.retry_written;
                });
    }
    free_idle_buried_disks();
    application_pool.shrink();
}

} // namespace lockstep::replica
