#include "kernel/replica/mesh/common/quorum_lease.hpp"

#include <algorithm>

#include "kernel/replica/mesh/common/quorum.hpp"

namespace lockstep::replica::mesh {
namespace {

// Without quorum or fencing, nothing keeps a second node from being Primary at the same time.
bool uses_leases(const machinery& resource) {
    return resource.resource_options.quorum != options::node_count::off ||
           std::ranges::any_of(resource.peers, [](const peer* each) {
               return fencing_of(*each) == options::fencing::resource_and_stonith;
           });
}

bool reads_need_lease(const machinery& resource) {
    return resource.read_lease_ms != 0 && uses_leases(resource);
}

template <class Use>
void each_grantor(const volume& device, Use use) {
    for (peer_volume* each : device.at) {
        if ((led_set(device).announced().members() & bit_of(*each)) != 0) {
            use(bit_of(*each), each->peer.lease);
        }
    }
}

bool extend_lease(const volume& device, leader_volume& led, instant read_start) {
    const node_mask members = led.set.announced().members();
    node_mask grantors = members & own_bit(device);
    instant end = never;
    each_grantor(device, [&](node_mask grantor, const read_lease& lease) {
        if (lease.held_until() > read_start) {
            grantors |= grantor;
            end = std::min(end, lease.held_until());
        }
    });
    if (grantors != members) {
        const state::votes counted = count_votes(device, grantors, 0);
        const options::node_count quorum = device.owner->resource_options.quorum;
        if (!state::is_exclusive(counted, quorum) || !state::has_quorum(counted, quorum, true)) {
            return false;
        }
    }
    led.lease_end = end != never ? end : 0;
    return true;
}

} // namespace

// The pair that this mesh replaces, or the previous engine, may have granted a lease.
quorum_lease::quorum_lease(machinery& resource)
    : resource_(resource), granted_until_(resource.peers.front()->lease.granted_until()) {}

void quorum_lease::read_begins(app_request& read) {
    read.position = resource_.world.lease_time();
    if (reads_need_lease(resource_)) {
        each_grantor(*read.target, [](node_mask, read_lease& lease) { lease.renew(); });
    }
}

void quorum_lease::read_ended(app_request& read) {
    const volume& device = *read.target;
    leader_volume* const led = led_volume(device);
    const bool is_serving = led != nullptr && led->set.service() == service::runs;
    if ((led != nullptr && read.position < led->lease_end) || !reads_need_lease(resource_) ||
        (is_serving && extend_lease(device, *led, read.position))) {
        resource_.reads.finish(read, 0);
    } else if (is_serving) {
        held_reads_.push_back(read);
        each_grantor(device, [&read](node_mask, read_lease& lease) {
            if (lease.held_until() <= read.position) {
                lease.renew_now();
            }
        });
    } else {
        read_path::begin_again(read);
    }
}

void quorum_lease::leader_lost(const peer& leader, std::uint64_t candidacy_id) {
    granted_to_ = candidacy_id;
    granted_until_ = leader.lease.granted_until();
}

bool quorum_lease::may_vote_for(std::uint64_t candidacy_id) {
    const instant now = resource_.world.lease_time();
    return now >= granted_until_ || (candidacy_id != 0 && candidacy_id == granted_to_) ||
           !uses_leases(resource_) ||
           schedule_of(resource_).has_come(resource_.now() + (granted_until_ - now));
}

void quorum_lease::wait_out_absent_nodes() {
    granted_until_ = 0;
    for (const peer* each : resource_.peers) {
        if (each->is_configured && !each->is_connected()) {
            const auto length_ms = each->lease.peer_length_ms().value_or(each->lease.offered_ms());
            granted_until_ =
                std::max(granted_until_, resource_.world.lease_time() + milliseconds(length_ms));
        }
    }
}

} // namespace lockstep::replica::mesh
