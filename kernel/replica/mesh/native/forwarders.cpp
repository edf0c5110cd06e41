#include "kernel/replica/mesh/native/forwarders.hpp"

#include <utility>

#include "kernel/replica/mesh/common/role_changes.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/native/election.hpp"

namespace lockstep::replica::mesh::native {

static bool can_join_leader(const machinery& resource) {
    const peer* const leader = sharing_leader(resource);
    return leader != nullptr && state_of(*leader).received->primary_path != 0 &&
           !any_volume(resource, [](const volume& each) {
               return node_of(each).forwarding.grant_for(each) == nullptr || each.removing ||
                      each.size_sectors == 0;
           });
}

static void join_leader(machinery& resource) {
    node& self = node_of(resource);
    self.role.begin_forwarding();
    for (auto& [number, each] : resource.volumes) {
        self.role.as_forwarder()->generations[*each] = self.forwarding.grant_for(*each)->served;
    }
    announce_forwarder_role(resource);
}

void drive_forwarder(machinery& resource) {
    role_state& role = role_of(resource);
    const auto leads_beside = [](const peer& each, const wire::node_report& received) {
        return each.net.allow_two_primaries && received.is_primary && received.claim != 0;
    };
    if (role.candidacy() != nullptr && role.own_id() != 0 &&
        any_node_report(resource, leads_beside)) {
        withdraw_vote(resource);
    }
    if (role.candidacy() != nullptr && role.as_forwarder() == nullptr &&
        can_join_leader(resource)) {
        join_leader(resource);
    }
    forwarder* const self = role.as_forwarder();
    if (self == nullptr) {
        return;
    }
    const bool needs_election =
        !self->has_lost_data &&
        (!self->vote || !state_of(*self->vote->leader).received->is_primary);
    if (needs_election && !self->attempt) {
        begin_candidacy(resource);
    } else if (!needs_election && self->attempt) {
        for (const on_outcome& done : role.end_candidacy()) {
            finish_when_stored(resource, done);
        }
        self->is_blocked = false;
        resource.world.changed();
    }
}

on_outcome after_handover(machinery& resource, on_outcome done) {
    if (!has_forwarder(resource)) {
        return done;
    }
    return [&resource, end = resource.now() + handover_wait_max,
            done = std::move(done)](const outcome& result) {
        node_of(resource).pending.add([&resource, end, done, result] {
            const bool is_awaited =
                sharing_leader(resource) == nullptr
                    ? has_forwarder(resource)
                    : any_volume(resource, [](const volume& each) {
                          return each.has_disk(disk::up_to_date) && !is_member(each);
                      });
            if (is_awaited && !schedule_of(resource).has_come(end)) {
                return false;
            }
            resource.defer([done, result] { done(result); });
            return true;
        });
    };
}

} // namespace lockstep::replica::mesh::native
