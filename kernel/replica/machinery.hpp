// Everything that a resource is made of, in one place. Each mechanism is a class of its own that
// knows the others through this structure; the public face is `resource`.
//
// An event comes in through `resource`, is handled to its end without waiting for anything, and
// settle() then runs what it has put off. So no mechanism is ever called in the middle of another
// one's work, except through the calls that it makes itself.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/replica/application/read_path.hpp"
#include "kernel/replica/application/write_path.hpp"
#include "kernel/replica/checkpoints.hpp"
#include "kernel/replica/control_plane.hpp"
#include "kernel/replica/disk/disks.hpp"
#include "kernel/replica/helpers.hpp"
#include "kernel/replica/mesh/facts.hpp"
#include "kernel/replica/peer/peer.hpp"
#include "kernel/replica/ports.hpp"
#include "kernel/replica/resource.hpp"
#include "kernel/replica/resync_order.hpp"
#include "kernel/replica/suspension.hpp"
#include "kernel/replica/timers.hpp"
#include "kernel/replica/volume.hpp"
#include "kernel/replica/volume_removal.hpp"

namespace lockstep::replica {

struct pair_control;

namespace scrub {
class job;
}

class machinery {
public:
    machinery(std::string name, ports& out, memory_pools memory,
              const options::resource_options& given, std::uint32_t read_lease_ms);
    ~machinery();
    machinery(const machinery&) = delete;
    machinery& operator=(const machinery&) = delete;

    const std::string name;
    ports& world;
    // Another one for each engine: the time of its start.
    const std::uint64_t incarnation;
    memory_pools memory;
    options::resource_options resource_options;

    // What all volumes share: the role and the suspension.
    state::own_part common;
    // With what they share of the peer.
    state::volume_state common_state() const { return {common, peer.common}; }

    timers clock;
    object_pool<app_request> application_pool;
    object_pool<peer_request> peer_pool;
    // Go before the clock and the pools: their timers and lists are made of these.
    std::map<volume_number, std::unique_ptr<volume>> volumes;

    // In the order in which they may be constructed: each only stores the reference.
    replica::peer peer; // the first one: a pair has no other
    replica::helpers helpers;
    disk_management disks;
    write_path writes;
    read_path reads;
    metadata_moves moves;
    resync_order order;
    volume_removal removal;
    replica::suspension suspension;
    replica::checkpoints checkpoints;

    std::optional<std::uint32_t> node_id;
    bool reports_as_drbd_9 = false; // see mesh/reported_state.hpp
    std::vector<std::unique_ptr<replica::peer>> later_peers;
    std::vector<replica::peer*> peers{&peer}; // all, by peer_id
    std::uint64_t arrivals = 0;               // of their requests
    const control_plane* plane;
    // It outlives the change to a mesh, because its handlers and stores may still be running.
    std::unique_ptr<pair_control> pair;
    std::unique_ptr<mesh::resource_facts> mesh; // null in a pair
    bool is_mixed() const { return mesh && mesh->mixed; }
    std::unique_ptr<scrub::job> scrub_job;
    // Gives the volume a peer volume for each of them that has none.
    void introduce_peers(volume& target);
    // Asks all peers to flush now.
    void hurry_peers();

    volume* find(volume_number number) const;
    instant now() const { return world.now(); }
    bool fails_all(const volume& target) const { return plane->writes.fails_all(target); }

    // Runs `action` at the end of the event.
    void defer(std::function<void()> action) { deferred_.push_back(std::move(action)); }
    void run_deferred();
    // Runs what was put off, until nothing is left. Every event ends with it.
    void settle();

    // No request of the application is taken any more: the last ones end, to become Secondary.
    bool demoting() const { return demotions > 0; }
    // They may overlap, and one may fail while the other still counts on an idle device.
    unsigned demotions = 0;
    // That demotion does not wait for what is frozen, whenever it comes to that.
    bool demotion_is_forced = false;
    // The role is Secondary already, and the superblocks are being written.
    unsigned unstored_demotions = 0;
    // Commands that ask a Primary to let this node go as Outdated. While there is one, no disk
    // stores that it is current: the Primary may have agreed, and write alone.
    unsigned leaving_outdated = 0;
    // `done` hears true when no request of the application is under way and the peer's disk has
    // them all; false if that takes too long, or can't be while I/O is frozen.
    void wait_idle(std::function<void(bool)> done);

    void submit_disk(local_disk& disk, disk_request& request);
    void disk_done(disk_request& request, int error);
    // Takes a disk that is no longer the volume's, until its last request has come back.
    void bury(std::unique_ptr<local_disk> disk);
    // A disk that this volume had is not done with its last requests.
    bool is_buried(volume_number number) const;

    void log(log_level level, std::string_view text) const;
    void log(log_level level, const volume& about, std::string_view text) const;
    void log(log_level level, const peer_volume& about, std::string_view text) const;

private:
    bool idle() const;
    void answer_idle(bool reached);
    void settle(volume& target);

    std::deque<std::function<void()>> deferred_;
    std::vector<std::function<void(bool)>> waiting_idle_;
    timer idle_deadline_;
    bool settling_ = false;
    // Which disk a request in flight belongs to.
    std::vector<std::unique_ptr<local_disk>> buried_;
};

template <class Use>
void peer::each_volume(Use use) const {
    for (auto& [number, each] : all.volumes) {
        use(of(*each));
    }
}

template <class Holds>
bool peer::any_volume(Holds holds) const {
    return std::ranges::any_of(all.volumes,
                               [&](const auto& entry) { return holds(of(*entry.second)); });
}

// Those of a pair are the volume's, which the peer may change.
inline const options::disk_options& peer_volume::sync_options() const {
    return own_sync_options && peer.all.plane->identifies_peers ? *own_sync_options : own.options;
}

} // namespace lockstep::replica
