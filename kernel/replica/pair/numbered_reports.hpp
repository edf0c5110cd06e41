// What nodes with numbers tell each other of a volume, where that is not as in 8.4:
//
//   - UUIDS110 stands for UUIDS, and CURRENT_UUID where there is no disk.
//   - A Primary makes every generation, also without a disk; the Secondary takes it.
//   - Nothing is concluded: STATE says when a resync begins, and what a disk has become.
//   - A disk that is attached is announced by a two-phase commit.
#pragma once

#include <cstdint>

#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/state/numbered_handshake.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class numbered_reports {
public:
    explicit numbered_reports(peer& with);

    // What we would say now.
    state::numbered_record own_record(const peer_volume& target) const;
    void send_uuids(peer_volume& target, const wire::uuids& said);
    void send_presented(peer_volume& target);
    // Parts of state_changes::at_change() and after_change().
    void at_change(peer_volume& target, const state::volume_state& before,
                   const state::volume_state& after);
    void after_change(peer_volume& target, const state::volume_state& before,
                      const state::volume_state& after);
    void amend(peer_volume& target, state::amendment what);

    void uuids_received(peer_volume& target, const wire::uuids110& said);
    void current_uuid_received(peer_volume& target, const wire::current_uuid& said);
    void state_received(peer_volume& target, std::uint32_t bits);
    void role_received(std::uint32_t bits);
    // What a STATE that has been taken says of a resync.
    void follow_resync(peer_volume& target, state::connection there);
    // It takes our disk for worse than we do, and has written without it.
    void were_left_out(peer_volume& target);

private:
    void announce_disk(volume_number number, std::uint64_t link_serial);
    void take_generation(peer_volume& target, std::uint64_t uuid, wire::node_mask weak);
    void store(peer_volume& target, const state::generation& next);

    peer& peer_;
    machinery& all_;
};

} // namespace lockstep::replica
