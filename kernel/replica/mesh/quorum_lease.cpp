#include "kernel/replica/mesh/quorum_lease.hpp"

#include "kernel/replica/mesh/peer_fencing.hpp"
#include "kernel/replica/mesh/voters.hpp"

namespace lockstep::replica::mesh {

namespace {

// Without quorum or fencing, nothing keeps a second node from being Primary at the same time.
bool uses_leases(const machinery& all) {
    return all.resource_options.quorum != options::node_count::off ||
           std::ranges::any_of(all.peers, [](const peer* each) {
               return fencing_of(*each) == options::fencing::resource_and_stonith;
           });
}

bool reads_need_lease(const machinery& all) {
    return all.read_lease_ms != 0 && uses_leases(all);
}

template <class Use>
void each_grantor(const volume& target, Use use) {
    for (peer_volume* each : target.at) {
        if ((state_of(target).office.roster.members() & bit_of(*each)) != 0) {
            use(bit_of(*each), each->peer.lease);
        }
    }
}

bool extend_lease(volume& target, instant read_start) {
    office& ours = state_of(target).office;
    node_mask grantors = ours.roster.members() & own_bit(target);
    instant end = never;
    each_grantor(target, [&](node_mask node, const read_lease& lease) {
        if (lease.held_until() > read_start) {
            grantors |= node;
            end = std::min(end, lease.held_until());
        }
    });
    if (grantors != ours.roster.members()) {
        const state::votes counted = count_votes(target, grantors, 0);
        const options::node_count quorum = target.owner->resource_options.quorum;
        if (!state::is_exclusive(counted, quorum) || !state::has_quorum(counted, quorum, true)) {
            return false;
        }
    }
    ours.lease_end = end != never ? end : 0;
    return true;
}

} // namespace

void read_begins(app_request& read) {
    machinery& all = *read.target->owner;
    read.position = all.world.lease_time();
    if (reads_need_lease(all)) {
        each_grantor(*read.target, [](node_mask, read_lease& lease) { lease.renew(); });
    }
}

void read_ended(app_request& read) {
    volume& target = *read.target;
    machinery& all = *target.owner;
    const bool is_serving = state_of(target).office.service == service::runs;
    if (read.position < state_of(target).office.lease_end || !reads_need_lease(all) ||
        (is_serving && extend_lease(target, read.position))) {
        all.reads.finish(read, 0);
    } else if (is_serving) {
        node_of(all).held_reads.push_back(read);
        each_grantor(target, [&read](node_mask, read_lease& lease) {
            if (lease.held_until() <= read.position) {
                lease.renew_now();
            }
        });
    } else {
        read_path::begin_again(read);
    }
}

void retry_held_reads(machinery& all) {
    for (std::size_t left = node_of(all).held_reads.size(); left > 0; --left) {
        read_ended(*node_of(all).held_reads.pop_front());
    }
}

void keep_granted_lease(const peer& leader) {
    node& own = node_of(leader.all);
    own.granted_claim = own.backed;
    own.granted_until = leader.lease.granted_until();
}

bool may_vote_for(machinery& all, std::uint64_t claim) {
    node& own = node_of(all);
    const instant now = all.world.lease_time();
    if (now >= own.granted_until || (claim != 0 && claim == own.granted_claim) ||
        !uses_leases(all)) {
        return true;
    }
    own.alarm.arm_earlier(all.now() + (own.granted_until - now));
    return false;
}

void wait_out_absent_nodes(machinery& all) {
    node_of(all).granted_until = 0;
    for (const peer* each : all.peers) {
        if (each->is_configured && !each->is_connected()) {
            const auto length_ms = each->lease.peer_length_ms().value_or(each->lease.offered_ms());
            node_of(all).granted_until = std::max(node_of(all).granted_until,
                                                  all.world.lease_time() + milliseconds(length_ms));
        }
    }
}

} // namespace lockstep::replica::mesh
