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

bool node::replace_engine(const std::function<void()>& killed) {
    if (!alive() || awake_at_ > events_.now() || !resource_->recovery_obstacle().empty() ||
        !has_sound_disks()) {
        return false;
    }
    log(replica::log_level::notice, "THE ENGINE IS REPLACED");
    const replica::resource_status before = status();
    // Nobody can look at it before it is what it was.
    auto watcher = std::exchange(on_changed, {});
    end_engine(true, &disk::orphan);
    if (killed) {
        killed();
    }
    start_engine();
    replica::recovery_facts facts{before.peers[only_peer].link, before.peers[only_peer].parted, {}};
    for (const replica::volume_status& each : before.volumes) {
        facts.states[each.volume] = each.state_towards(only_peer);
        attach_at_once(each.volume);
    }
    LOCKSTEP_CHECK(resource_->recover_primary({{facts}}).ok);
    if (before.peers[only_peer].has_net) {
        connect();
    }
    on_changed = std::move(watcher);
    changed();
    submit_again();
    return true;
}

} // namespace lockstep::simulation
