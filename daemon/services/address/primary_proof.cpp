#include "daemon/services/address/primary_proof.hpp"

#include <algorithm>

#include "agent/drbdsetup/engine_client.hpp"

namespace lockstep::daemon {

constexpr std::int64_t engine_answers_within_ms = 1000;

static bool may_serve(const control::snapshot& state, bool peers_answered) {
    if (state.role != state::role::primary || state.fails_io) {
        return false;
    }
    if (state.is_mesh) {
        return peers_answered &&
               std::ranges::all_of(state.volumes, &control::volume_snapshot::has_quorum);
    }
    // Alone, the Primary of a pair stays suspended until a majority has excluded its peer.
    return peers_answered ||
           (!state.suspended_fencing && std::ranges::all_of(state.volumes, [](const auto& each) {
               return each.state.disk == state::disk::up_to_date;
           }));
}

bool is_still_primary(const std::string& resource) {
    const std::int64_t deadline = drbdsetup::now_ms() + engine_answers_within_ms;
    const auto engine = drbdsetup::engine_client::begin({}, resource, deadline);
    if (!engine || !(*engine)->greeted(deadline)) {
        return false;
    }
    control::request ping;
    ping.what = control::command::check_peer;
    const auto pinged = (*engine)->ask(ping, deadline);
    const auto status = pinged ? (*engine)->ask({}, deadline) : pinged;
    return status && status->state && may_serve(*status->state, pinged->ok);
}

} // namespace lockstep::daemon
