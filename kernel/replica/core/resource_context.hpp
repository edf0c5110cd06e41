// The state and services that all parts of a resource share: volumes, peers, clock, memory and log.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/replica/api/memory_pools.hpp"
#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/containers/object_pool.hpp"
#include "kernel/replica/core/control_plane.hpp"
#include "kernel/replica/core/disk/rollback_point.hpp"
#include "kernel/replica/core/peer/peer.hpp"

namespace lockstep::replica {

namespace scrub {
struct runner;
}

class resource_context {
public:
    resource_context(const resource_context&) = delete;
    resource_context& operator=(const resource_context&) = delete;

    std::string name;
    ports& world;
    // Another one for each engine: the time of its start.
    const std::uint64_t incarnation;
    memory_pools memory;
    options::resource_options resource_options;

    // What all volumes share: the role and the suspension.
    state::own_part common;

    timers clock;
    object_pool<app_request> application_pool;
    object_pool<peer_request> peer_pool;
    // Go before the clock and the pools: their timers and lists are made of these.
    std::map<volume_number, std::unique_ptr<volume>> volumes;
    std::vector<replica::peer*> peers; // all, by peer_id
    std::uint64_t arrivals = 0;        // of their requests
    control_plane* plane = nullptr;
    // The resource has started with this plane. If another one has replaced it, it stays until its
    // last callback has run.
    control_plane* first_plane = nullptr;
    scrub::runner& scrubs;
    rollback_point rollback{*this};

    // Asks all peers to flush now.
    void hurry_peers();
    bool has_send_buffer() const {
        return std::ranges::any_of(peers,
                                   [](const peer* each) { return each->link.buffer_bytes() != 0; });
    }

    volume* find(volume_number number) const;
    instant now() const { return world.now(); }
    bool fails_all(const volume& target) const {
        return target.write_back.has_failed() || plane->writes.fails_all(target);
    }
    bool pauses_for_size(const volume& target) const {
        return target.move != nullptr || plane->writes.awaits_size(target);
    }

    void end_io(io_request& request, int error) const {
        request.sink == nullptr ? world.io_done(request, error)
                                : std::exchange(request.sink, nullptr)->io_done(request, error);
    }

    // Runs `action` at the end of the event.
    void defer(std::function<void()> action) { deferred_.push_back(std::move(action)); }
    void run_deferred();
    // The event does not end before each volume has been settled once more.
    void settle_again() {
        defer([] {});
    }

    // No request of the application is taken any more: the last ones end, to become Secondary.
    bool demoting() const { return demotions > 0; }
    // They may overlap, and one may fail while the other still counts on an idle device.
    unsigned demotions = 0;

    // Takes a disk that is no longer the volume's, until its last request has come back.
    void bury(std::unique_ptr<local_disk> disk);
    // A disk that this volume had is not done with its last requests.
    bool is_buried(volume_number number) const;

    void log(log_level level, std::string_view text) const;
    void log(log_level level, const volume& about, std::string_view text) const;
    void log(log_level level, const peer_volume& about, std::string_view text) const;

protected:
    resource_context(std::string name, ports& out, memory_pools memory,
                     const options::resource_options& given, scrub::runner& scrub_runner);
    ~resource_context();

    bool has_deferred() const { return !deferred_.empty(); }
    void free_idle_buried_disks() {
        std::erase_if(buried_, [](const auto& disk) { return disk->outstanding() == 0; });
    }
    // Deferred actions and buried disks refer to the other parts, so they are destroyed first.
    void drop_pending_work();

private:
    std::deque<std::function<void()>> deferred_;
    std::vector<std::unique_ptr<local_disk>> buried_;
};

template <class Holds>
bool any_volume(const resource_context& resource, Holds holds) {
    return std::ranges::any_of(resource.volumes,
                               [&](const auto& entry) { return holds(*entry.second); });
}
template <class Holds>
bool all_volumes(const resource_context& resource, Holds holds) {
    return !any_volume(resource, std::not_fn(holds));
}

template <class Use>
void peer::each_volume(Use visit) const {
    for (auto& [number, each] : context.volumes) {
        visit(of(*each));
    }
}

template <class Holds>
bool peer::any_volume(Holds holds) const {
    return replica::any_volume(context, [&](const volume& each) { return holds(of(each)); });
}

inline const resource_context& context_of(const resource_context& resource) {
    return resource;
}
inline resource_context& context_of(const volume& target) {
    return target.context;
}
inline resource_context& context_of(const peer_volume& there) {
    return there.own.context;
}

// These change the resource, a volume or a peer volume. A fact is forced, and a wish is requested.
verdict force_state(auto& part, const state_change& wanted) {
    return context_of(part).plane->states.change(part, wanted, state::change_kind::hard);
}
verdict request_state(auto& part, const state_change& wanted) {
    return context_of(part).plane->states.change(part, wanted, state::change_kind::soft);
}

template <class Then>
auto volume::while_present(Then then) const {
    return [&resource = context, which = number, then](auto... results) {
        if (volume* const found = resource.find(which)) {
            then(*found, results...);
        }
    };
}
template <class Then>
auto peer_volume::while_present(Then then) const {
    return own.while_present([&remote = peer, then](volume& found, auto... results) {
        then(remote.of(found), results...);
    });
}
template <class Then>
auto peer_volume::while_connected(Then then) const {
    return peer.while_connected(while_present(then));
}
template <class Then>
auto peer_volume::in_this_run(Then then) const {
    return while_connected([run_id = syncs_ended, then](peer_volume& found, auto... results) {
        if (found.own.disk != nullptr && found.syncs_ended == run_id) {
            then(found, results...);
        }
    });
}

} // namespace lockstep::replica
