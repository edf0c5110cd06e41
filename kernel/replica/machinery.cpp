#include "kernel/replica/machinery.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/plane.hpp"

#include <algorithm>
#include <utility>

namespace lockstep::replica {
namespace {

// How long a demotion waits for the last requests.
constexpr instant idle_wait_max = 10 * nanoseconds_per_second;

} // namespace

machinery::machinery(std::string given_name, ports& out, memory_pools pools,
                     const options::resource_options& given, std::uint32_t read_lease_ms)
    : resource_context(std::move(given_name), out, pools, given, pair::plane(), scrub_runner),
      peer(*this, only_peer, read_lease_ms), helpers(*this),
      disks(*this, writes, moves, helpers, checkpoints), writes(*this, reads, disks),
      reads(*this, writes), moves(*this, writes), order(*this), removal(*this), suspension(*this),
      restart(*this), checkpoints(*this), scrub_runner(disks, helpers),
      pair(std::make_unique<pair_control>(*this)),
      idle_deadline_(clock, [this] { answer_idle(false); }) {
    peers.push_back(&peer);
}

machinery::~machinery() {
    drop_pending_work();
}

peer::peer(machinery& resource, peer_id which, std::uint32_t read_lease_ms)
    : all(resource), context(resource), id(which), sockets(resource.world.link_to(which)),
      link(*this), receiver(*this, all.writes, all.reads, all.checkpoints), keepalive(*this),
      lease(*this, read_lease_ms), transfers(*this, all.writes), sent(*this, all.writes),
      requests(*this), epochs(*this, all.disks), writes(*this, all.disks), reads(*this, all.disks),
      conflicts(*this), handshake(*this), exchange(*this), resync(*this, all.disks),
      verify(*this, all.helpers), congestion(*this), offer(*this) {}

volume::volume(machinery& all, volume_number which, std::uint32_t device_minor)
    : owner(&all), context(all), number(which), minor(device_minor),
      commits(all.memory.commit_pattern), at_peer(*this, all.peer, all.clock, which) {}

template <class State>
static void create_if(bool is_needed, std::unique_ptr<State>& state) {
    if (is_needed && state == nullptr) {
        state = std::make_unique<State>();
    }
}

void machinery::create_plane_state() {
    for (replica::peer* each : peers) {
        create_if(mesh != nullptr, each->mesh);
    }
    for (auto& [number, each] : volumes) {
        create_if(pair != nullptr, each->pair);
        create_if(pair != nullptr, each->at_peer.pair);
        create_if(mesh != nullptr, each->mesh);
        for (peer_volume* there : each->at) {
            create_if(mesh != nullptr, there->mesh);
        }
    }
}

bool machinery::idle() const {
    return std::ranges::all_of(
               peers, [](const replica::peer* each) { return each->transfers.drained(); }) &&
           std::ranges::all_of(volumes,
                               [](const auto& entry) { return write_path::idle(*entry.second); });
}

void machinery::wait_idle(std::function<void(bool)> done) {
    hurry_peers();
    waiting_idle_.push_back(std::move(done));
    if (!idle() && common.suspended() && !mesh && !pair->fencing.superseded()) {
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

void machinery::settle() {
    if (settling_) {
        return;
    }
    settling_ = true;
    bool again = true;
    bool is_first_round = true;
    while (again) {
        run_deferred();
        access.watch_caches();
        const bool mesh_has_moved =
            mesh && mesh::settle(*this, std::exchange(is_first_round, false));
        if (pair) {
            pair->reads.settle();
        }
        for (auto& [number, each] : volumes) {
            settle(*each);
            disks.maybe_release(*each);
            moves.proceed(*each);
        }
        if (!waiting_idle_.empty() && idle()) {
            answer_idle(true);
        }
        if (pair) {
            pair->handshake.settle();
        }
        scrub_runner.settle();
        removal.settle();
        suspension.settle();
        writes.serve_waiting();
        peer_reads::serve_waiting(*this);
        access.settle();
        if (mesh) {
            mesh::settle_forwarding(*this);
        }
        for (replica::peer* each : peers) {
            each->link.resume_receiving();
        }
        again = has_deferred() || mesh_has_moved || (mesh && mesh->is_due) ||
                std::ranges::any_of(volumes, [](const auto& entry) {
                    const volume& each = *entry.second;
                    return each.check_gate || each.retry_overlaps || each.retry_slots ||
                           each.retry_data || each.retry_pump || each.retry_written;
                });
    }
    free_idle_buried_disks();
    if (mesh && pair) {
        release_pair(*this);
    }
    settling_ = false;
}

} // namespace lockstep::replica
