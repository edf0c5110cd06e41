// The one way in which a state changes: complete and check it (kernel/state), store it, tell
// everybody, and do what follows from it.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "kernel/replica/api/status.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/state/transition.hpp"
#include "kernel/state/types.hpp"

namespace lockstep::replica {

class state_changes {
public:
    explicit state_changes(machinery& all) : all_(all) {}

    state::transition_context context(const volume* about) const;

    // Only the pair's state_rules call these two. All others use force_state() or request_state(),
    // because a
    // handler or a store that the pair began may end after it has become a mesh.
    // Changes one volume. A change of what all volumes share (role, suspension) reaches all.
    state::verdict change(volume& target, const state::state_change& wanted,
                          state::change_kind kind);
    // Changes all volumes and the resource itself, or none: roles, connections below Connected,
    // suspension.
    state::verdict change_all(const state::state_change& wanted, state::change_kind kind);
    // Would it be allowed?
    state::verdict try_change(const volume& target, const state::state_change& wanted,
                              state::change_kind kind = state::change_kind::soft) const;
    state::verdict try_change_all(const state::state_change& wanted,
                                  state::change_kind kind = state::change_kind::soft) const;

    // The link failed: `why` is Timeout, BrokenPipe, NetworkFailure or ProtocolError. Cleans up
    // and tries to connect again.
    void drop_link(state::connection why, std::string_view reason);
    // Gives the connection up, to StandAlone.
    void disconnect_at_once(std::string_view reason, parting how = parting::refused);
    // From StandAlone: begins to connect.
    void start_connecting();
    // The peer is out: what was frozen for it goes on, with a generation of our own.
    void thaw_alone();

    // It stands, and the peer has turned out not to have some of our volumes.
    void peer_lacks_volumes();
    // What only a peer that has the volume can say or do.
    void forget_peer_of(peer_volume& target);

    // Sends what the peer must know.
    void send_state(peer_volume& target);
    // All that the peer needs for a disk of ours that is Negotiating.
    void ask_for_comparison(peer_volume& target);
    void send_uuids(peer_volume& target, std::uint64_t extra_flags = 0);

private:
    struct moved {
        volume* target;
        state::volume_state before;
        state::volume_state after;
    };

    static std::optional<state::transition_context::negotiated_disks>
    without_peer(const volume& target);
    void apply(std::vector<moved>& together);
    void at_change(volume& target, const state::volume_state& before,
                   const state::volume_state& after);
    void after_change(volume& target, const state::volume_state& before,
                      const state::volume_state& after);
    void after_thaw(const state::volume_state& before, const state::volume_state& after);
    void thaw_with_data(const state::volume_state& frozen);
    void thaw_with_peer(const state::volume_state& frozen, bool on_one_disk);
    void after_connection(volume& target, const state::volume_state& before,
                          const state::volume_state& after);
    void after_disk(volume& target, const state::volume_state& before,
                    const state::volume_state& after);
    void after_sync(volume& target, const state::volume_state& before,
                    const state::volume_state& after);
    void share(std::vector<moved>& together);

    void clean_up_link();
    void set_connection(state::connection value);

    machinery& all_;
    bool cleaning_up_ = false;
};

} // namespace lockstep::replica
