// How a pair starts and ends a resync. peer/resync.hpp copies the blocks.
//
//     target: WFSyncUUID -> SYNC_UUID -> (before-resync-target) -> SyncTarget: RS_DATA_REQUEST ...
//             reply -> our disk -> bit cleared, RS_WRITE_ACK -> ... no bits left: PING, PING_ACK,
//             generations taken over, Connected
//     source: WFBitMapS -> (before-resync-source) -> SyncSource: SYNC_UUID; request -> our disk ->
//             RS_DATA_REPLY; RS_WRITE_ACK: bit cleared; STATE Connected of the target: PING, end
//
// Among nodes with numbers the source's STATE stands for SYNC_UUID.
#pragma once

#include "kernel/replica/core/peer/resync.hpp"

namespace lockstep::replica {

// Sets and stores all bits. Until that has ended, a crash leaves the flag FULL_SYNC behind.
void store_full_sync(volume& target, const std::function<void(bool)>& done);

class resync_control {
public:
    explicit resync_control(peer& with);

    // StartingSyncS/T: every bit is set and stored first.
    void prepare_full_sync(peer_volume& target, bool as_source);
    void start_source(peer_volume& target);
    void send_sync_uuid(peer_volume& target);
    void sync_uuid_received(peer_volume& target, std::uint64_t sync_uuid);
    // The target has ended it: so does its source, when nothing is marked any more.
    void finish_if_settled(peer_volume& target);
    // The target says that it is Connected, and Inconsistent.
    void target_gave_up(peer_volume& target);
    // The target has ended it, and is Ahead already: there is no time for a PING.
    void overtaken(peer_volume& target);
    void hold_requests(peer_volume& target, bool holds);
    // The resync ends after a PING, so that nothing is still on its way here.
    void all_copied(peer_volume& target);
    void at_change(peer_volume& target, const state::volume_state& before,
                   const state::volume_state& after);

private:
    void begin_source(peer_volume& target, int code);
    void begin_source_when_answered(peer_volume& target, int code);
    void start_target(peer_volume& target, std::uint64_t sync_uuid);
    void believe_target(peer_volume& target);
    void connect_anew(peer_volume& target);
    void finished(peer_volume& target);

    peer& peer_;
    machinery& all_;
};

} // namespace lockstep::replica
