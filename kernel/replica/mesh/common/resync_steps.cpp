#include "kernel/replica/mesh/common/resync_steps.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"

namespace lockstep::replica::mesh {

bool is_source(const peer_volume& peer_device) {
    const connection now = peer_device.state.connection;
    return now == connection::starting_sync_s || now == connection::wf_bitmap_s ||
           is_sync_source(now);
}

bool is_target(const peer_volume& peer_device) {
    return is_syncing(peer_device.state.connection) && !is_source(peer_device);
}

bool is_target(const volume& device) {
    return std::ranges::any_of(device.at, [](const peer_volume* each) { return is_target(*each); });
}

void end_run(peer_volume& peer_device) {
    if (peer_device.state.connection <= connection::connected) {
        return;
    }
    state_of(peer_device).is_indirect = false;
    const bool has_copied = is_resync_running(peer_device.state.connection);
    set_replication(peer_device, connection::connected);
    peer_device.peer.resync.abandon(peer_device);
    peer_device.peer.verify.link_lost(peer_device);
    if (has_copied && peer_device.own.has_disk()) {
        peer_device.own.disk->store_bitmap();
    }
}

void end_runs(volume& device) {
    for (peer_volume* each : device.at) {
        end_run(*each);
    }
}

// The PING comes first, so that no answer of an earlier run is still on its way.
void ask_handler(peer_volume& peer_device, const char* name, step next) {
    peer_device.peer.keepalive.ping(resuming(peer_device, [name, next](peer_volume& pinged, bool) {
        pinged.peer.all.helpers.call_for_peer(
            name, pinged, resuming(pinged, [name, next](peer_volume& found, int code) {
                if (handler_allows_resync(code, is_source(found))) {
                    state_of(found).step = next;
                } else {
                    begin_disconnect(found.peer, fmt::format("{} handler returned {}", name, code),
                                     parting::refused);
                }
            }));
    }));
}

void start_fetching(peer_volume& source) {
    source.own.disk->share_marks(source.peer.id);
    source.own.disk->store_bitmap(resuming(source, [](peer_volume& found, bool) {
        set_replication(found, connection::sync_target);
        found.peer.resync.started(found);
        found.peer.resync.tick(found);
    }));
}

// The handler may remove a snapshot, which is needed until the disk has stored its new state.
void call_after_resync(peer_volume& source) {
    node_of(source).pending.add([&remote = source.peer, number = source.number] {
        peer_volume* const found = remote.find(number);
        if (found != nullptr && !state_of(found->own).stored.is_current()) {
            return false;
        }
        if (found != nullptr && found->own.has_disk(disk::outdated)) {
            remote.all.helpers.call_for_peer("after-resync-target", *found, {});
        }
        return true;
    });
}

} // namespace lockstep::replica::mesh
