#include "kernel/replica/mesh/native/election.hpp"

#include <utility>

#include <fmt/format.h>

#include "kernel/replica/mesh/common/primary_path.hpp"
#include "kernel/replica/mesh/common/role_changes.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/native/overdue_reports.hpp"

namespace lockstep::replica::mesh::native {

void withdraw_vote(machinery& resource) {
    const peer* const leader = leader_of(resource);
    const bool is_leader_lost = leader != nullptr && !state_of(*leader).received;
    for (auto& [number, each] : resource.volumes) {
        const wire::roster& set = state_of(*each).membership;
        if (!is_leader_lost && (set.in_step & own_bit(*each)) != 0) {
            sets_of(*each).closed = set.id;
        }
        leave_replica_set(*each);
    }
    role_of(resource).withdraw_vote();
}

void choose_leader(machinery& resource) {
    node& self = node_of(resource);
    if (const peer* const leader = self.role.voted_peer()) {
        const auto& received = state_of(*leader).received;
        if (!received) {
            self.lease.leader_lost(*leader, self.role.voted_id());
        }
        if (!received || received->claim != self.role.voted_id()) {
            withdraw_vote(resource);
        }
    }
    for (peer* each : resource.peers) {
        // A fencing handler that still runs here could undo what that of the next leader does.
        const auto& received = state_of(*each).received;
        if (self.role.voted_id() == 0 && !self.role.is_primary() && received &&
            received->claim != 0 && (received->is_primary || !self.fencing.handler_runs()) &&
            self.lease.may_vote_for(received->claim)) {
            self.role.vote_for(*each, received->claim);
        }
    }
}

peer* sharing_leader(const machinery& resource) {
    peer* const leader = leader_of(resource);
    return leader != nullptr && leader->net.allow_two_primaries && state_of(*leader).received &&
                   state_of(*leader).received->is_primary
               ? leader
               : nullptr;
}

static verdict judge_votes(const machinery& resource) {
    if (const peer* const leader = sharing_leader(resource)) {
        return state_of(*leader).received->primary_path == 0 ? verdict::no_quorum
                                                             : verdict::in_transient_state;
    }
    const auto must_be_sole_primary = [](const peer& each, const wire::node_report& received) {
        return received.forwards && !each.net.allow_two_primaries;
    };
    if (has_distant_primary(resource) ||
        (!is_forwarder(resource) && any_node_report(resource, must_be_sole_primary))) {
        return verdict::two_primaries;
    }
    verdict found = role_of(resource).own_id() != 0 ? verdict::success : verdict::two_primaries;
    for (const peer* each : resource.peers) {
        if (each->is_connected() && !has_same_vote(*each)) {
            if (state_of(*each).received && state_of(*each).received->backed != 0) {
                return verdict::two_primaries;
            }
            found = verdict::in_transient_state;
        }
    }
    return found;
}

static verdict judge_volume(const volume& device, bool is_forced) {
    if (!state_of(device).stored.is_current() || device.attaching != nullptr || device.removing ||
        any_report(device, reports_membership)) {
        return verdict::in_transient_state;
    }
    const bool can_read =
        device.has_disk(disk::up_to_date) ||
        any_neighbour(device, [](const peer_volume& each, const report& received) {
            return each.serves_reads && reports_up_to_date(received);
        });
    if (reaches_data(device) ? !can_read : !(is_forced && device.has_disk())) {
        return verdict::no_up_to_date_disk;
    }
    return state_of(device).has_quorum || is_forced ? verdict::success : verdict::no_quorum;
}

// Of two candidates, the one with the higher node ID yields.
static bool has_preferred_rival(const machinery& resource) {
    return any_node_report(resource,
                           [&resource](const peer& each, const wire::node_report& received) {
                               return received.claim != 0 && each.node_ids->peer < resource.node_id;
                           });
}

// A forwarder's candidacy continues when it has lasted too long.
static void note_blocked(machinery& resource, forwarder& self, verdict why) {
    if (!std::exchange(self.is_blocked, true)) {
        resource.log(log_level::error,
                     fmt::format("The other Primary is lost, and this node cannot replace it: {}",
                                 state::text(why)));
        resource.world.changed();
    }
}

void drive_candidacy(machinery& resource) {
    node& self = node_of(resource);
    candidacy* const attempt = self.role.candidacy();
    if (attempt == nullptr || (self.role.voted_id() == 0 && !self.lease.may_vote_for(0))) {
        return;
    }
    if (self.role.voted_id() == 0) {
        self.role.ask_for_votes(random_id(resource));
    } else if (attempt->id != 0 && has_preferred_rival(resource)) {
        withdraw_vote(resource);
    }
    verdict found = judge_votes(resource);
    for (const auto& [number, each] : resource.volumes) {
        found = found == verdict::success ? judge_volume(*each, attempt->is_forced) : found;
    }
    if (found == verdict::success && !attempt->is_forced) {
        const std::optional<verdict> answer = self.fencing.fence_for_promotion(*attempt);
        if (!answer) {
            return;
        }
        found = *answer;
    }
    if ((found == verdict::in_transient_state && awaits_report(resource)) ||
        (found != verdict::success &&
         !self.schedule.has_come(attempt->since + patience_for(resource, found)))) {
        return;
    }
    if (forwarder* const blocked = self.role.as_forwarder();
        blocked != nullptr && found != verdict::success) {
        note_blocked(resource, *blocked, found);
    } else {
        end_candidacy(resource, found);
    }
}

const char* broken_vote_invariant(const machinery& resource) {
    role_state& role = role_of(resource);
    if (const peer* const leader = role.voted_peer()) {
        const auto& received = state_of(*leader).received;
        if (role.voted_id() == 0 || !received || received->claim != role.voted_id()) {
            return "A vote ends with the candidacy for which it was given, or with the connection.";
        }
    }
    return role.as_leader() != nullptr && role.own_id() == 0 ? "The leader votes for itself."
                                                             : nullptr;
}

} // namespace lockstep::replica::mesh::native
