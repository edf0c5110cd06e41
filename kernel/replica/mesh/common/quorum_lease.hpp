// The read lease of a mesh. An isolated leader must complete no read that began after its
// successor completed a write.
//
// Each answered PING gives the leader a lease from that peer (core/peer/read_lease.hpp). A read
// completes if the leases of a quorum last beyond its start. With fencing instead of a quorum it
// needs the leases of all members. In return, a node that has lost its leader, or has just started,
// votes for no other until the lease that it may have granted has expired.
#pragma once

#include <cstdint>

#include "kernel/replica/machinery/machinery.hpp"

namespace lockstep::replica::mesh {

class quorum_lease {
public:
    explicit quorum_lease(machinery& resource);

    void read_begins(app_request& read);
    // The data have arrived. The read completes now, or when the leases have been renewed.
    void read_ended(app_request& read);
    void retry_held_reads() {
        for (std::size_t left = held_reads_.size(); left > 0; --left) {
            read_ended(*held_reads_.pop_front());
        }
    }
    bool holds_reads() const { return !held_reads_.empty(); }

    // The connection to the node that has our vote is lost.
    void leader_lost(const peer& leader, std::uint64_t candidacy_id);
    // Pass 0 for a new candidacy. After a refusal the node reconciles when the lease expires.
    bool may_vote_for(std::uint64_t candidacy_id);
    // The DRBD 9 protocol has no such vote, so there a new leader waits a whole lease for absent
    // nodes.
    void wait_out_absent_nodes();

private:
    machinery& resource_;
    // This node may have granted a lease to that candidacy, until that lease_time().
    std::uint64_t granted_to_ = 0;
    instant granted_until_ = 0;
    intrusive_list<app_request, in_waiting> held_reads_;
};

} // namespace lockstep::replica::mesh
