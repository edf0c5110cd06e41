// A node whose engine is replaced under its clients, as kernel/engine_recovery.cpp does it.
#include <algorithm>

#include "node.hpp"

namespace lockstep::simulation {

// Its disks would let the next one attach them, as what they were.
bool node::has_sound_disks() {
    for (volume_number number = 0; number < settings_.volumes; ++number) {
        const auto stored = read_superblock(metadata_at(number));
        if (data_disk(number).faults.any() || metadata_disk(number).faults.any() ||
            !stored.has(format::md_flag::consistent) ||
            !stored.has(format::md_flag::was_up_to_date)) {
            return false;
        }
    }
    return true;
}

void node::attach_at_once(volume_number volume) {
    attach(volume, [](const replica::outcome&) {});
    while (data_disk(volume).under_way() + metadata_disk(volume).under_way() > 0) {
        data_disk(volume).finish_all();
        metadata_disk(volume).finish_all();
    }
}

// Not by their addresses: the same seed is the same history.
void node::submit_again() {
    std::vector<client_request*> open;
    for (const auto& [io, request] : clients_) {
        open.push_back(request.get());
    }
    std::ranges::sort(open, {}, &client_request::serial);
    for (client_request* each : open) {
        resource_->submit(each->io);
    }
}

static replica::per_peer<replica::recovery_facts> facts_of(const replica::resource_status& before) {
    std::vector<replica::recovery_facts> all;
    for (const replica::peer_status& peer : before.peers) {
        const auto id = static_cast<replica::peer_id>(all.size());
        all.push_back({peer.link, peer.parted, {}});
        for (const replica::volume_status& each : before.volumes) {
            all.back().states[each.volume] = each.state_towards(id);
            all.back().volumes[each.volume] = {each.current_uuid, each.has_quorum};
        }
    }
    return {all};
}

bool node::replace_engine(const std::function<void()>& killed,
                          const std::function<void()>& started) {
    if (!alive() || awake_at_ > events_.now() || !resource_->recovery_obstacle().empty() ||
        !has_sound_disks()) {
        return false;
    }
    log(replica::log_level::notice, "r0: THE ENGINE IS REPLACED");
    const replica::resource_status before = status();
    // Nobody can look at it before it is what it was.
    auto watcher = std::exchange(on_changed, {});
    auto service_watcher = std::exchange(on_service_changed, {});
    end_engine(true, &disk::orphan);
    if (killed) {
        killed();
    }
    start_engine();
    if (started) {
        started();
    }
    for (const replica::volume_status& each : before.volumes) {
        attach_at_once(each.volume);
    }
    LOCKSTEP_CHECK(resource_->recover_primary(facts_of(before)).ok);
    for (const replica::peer_status& each : before.peers) {
        if (each.has_net) {
            before.is_mesh
                ? peer(*resource_->find_peer(*each.node_id)).connect({each.net, false, false, {}})
                : connect();
        }
    }
    on_changed = std::move(watcher);
    on_service_changed = std::move(service_watcher);
    changed();
    submit_again();
    return true;
}

} // namespace lockstep::simulation
