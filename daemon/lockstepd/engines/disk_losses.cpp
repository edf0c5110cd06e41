#include "daemon/lockstepd/engines/disk_losses.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace lockstep::engines {

namespace {

bool is_without_disk(state::disk disk) {
    return disk == state::disk::diskless || disk == state::disk::failed;
}

// This node is to get blocks from the peer.
bool is_of_target(state::connection replication) {
    using state::connection;
    constexpr std::array states = {connection::starting_sync_t, connection::wf_bitmap_t,
                                   connection::wf_sync_uuid,    connection::sync_target,
                                   connection::paused_sync_t,   connection::behind};
    return std::ranges::find(states, replication) != states.end();
}

} // namespace

void disk_losses::follow(const resource_view& view, const event_line& event, wall_time now) {
    if (event.action != status::event_action::exists) {
        observe(event.resource, view.status_of(event.resource), now);
    } else if (event.object == status::event_object::none) {
        std::erase_if(volumes_, [&view](const auto& each) {
            return view.status_of(each.first.first) == nullptr;
        });
        for (const std::string& each : view.resources()) {
            observe(each, view.status_of(each), std::nullopt);
        }
    }
}

void disk_losses::observe(const std::string& resource, const control::snapshot* status,
                          std::optional<wall_time> now) {
    for (auto at = volumes_.lower_bound({resource, 0});
         at != volumes_.end() && at->first.first == resource;) {
        const bool exists =
            status != nullptr && std::ranges::count(status->volumes, at->first.second,
                                                    &control::volume_snapshot::volume) != 0;
        at = exists ? std::next(at) : volumes_.erase(at);
    }
    if (status == nullptr) {
        return;
    }
    for (const control::volume_snapshot& each : status->volumes) {
        volume& known = volumes_[{resource, each.volume}];
        known.was_there |= !now || !is_without_disk(each.state.disk);
        known.is_detaching = each.is_detaching;
        follow_disk(known, each.state.disk);
        follow_replication(known, *status, each.volume);
        const bool was_lost = std::exchange(known.is_lost, is_lost(known, *status, each.volume));
        if (known.is_lost != was_lost) {
            known.since = known.is_lost ? now : std::nullopt;
            known.is_told = false;
        }
    }
}

void disk_losses::follow_disk(volume& known, state::disk now) {
    const state::disk before = std::exchange(known.disk, now);
    const bool is_another = is_without_disk(before) && !is_without_disk(now);
    if (is_another || (now == state::disk::up_to_date && before != now)) {
        known.was_good = now == state::disk::up_to_date;
        known.is_behind = false;
    }
}

// A target that has lost its source waits for another, and is still behind.
void disk_losses::follow_replication(volume& known, const control::snapshot& status,
                                     std::uint32_t number) {
    for (const control::connection_snapshot& each : status.connections) {
        const state::connection now = each.peer_device(number).state.connection;
        if (std::exchange(known.replication[each.peer->node_id], now) != now) {
            known.is_behind = (known.is_behind && now != state::connection::connected) ||
                              std::ranges::any_of(known.replication, [](const auto& peer) {
                                  return is_of_target(peer.second);
                              });
        }
    }
}

bool disk_losses::is_lost(const volume& known, const control::snapshot& status,
                          std::uint32_t number) {
    if (is_without_disk(known.disk)) {
        return known.was_there;
    }
    const bool only_peers_are_good =
        !status.connections.empty() &&
        std::ranges::all_of(status.connections, [number](const auto& each) {
            const state::peer_part& peer = each.peer_device(number).state;
            return peer.connection == state::connection::connected &&
                   peer.peer_disk == state::disk::up_to_date;
        });
    return known.disk == state::disk::inconsistent && !known.is_behind &&
           (known.was_good || only_peers_are_good);
}

disk_loss disk_losses::loss_of(const name& of, const volume& known) {
    return {of.first, of.second,
            std::string(known.is_detaching ? "Detaching" : state::name(known.disk)), known.since};
}

std::vector<disk_loss> disk_losses::all() const {
    std::vector<disk_loss> lost;
    for (const auto& [of, known_volume] : volumes_) {
        if (known_volume.is_lost) {
            lost.push_back(loss_of(of, known_volume));
        }
    }
    return lost;
}

std::vector<disk_loss> disk_losses::news() {
    std::vector<disk_loss> lost;
    for (auto& [of, known_volume] : volumes_) {
        if (known_volume.is_lost && !std::exchange(known_volume.is_told, true)) {
            lost.push_back(loss_of(of, known_volume));
        }
    }
    return lost;
}

} // namespace lockstep::engines
