// Holds the reads of a pair's Primary back while it needs the read lease (peer/read_lease.hpp).
#pragma once

#include "kernel/replica/core/request.hpp"

namespace lockstep::replica {

class leased_reads {
public:
    explicit leased_reads(peer& from);

    void read_begins();
    // The disk has answered: completes the read now, or when that is allowed.
    void read_ended(app_request& read);
    // Ends the held reads that can end.
    void settle();
    bool holds(const volume& target) const;
    bool holds_any() const { return !held_.empty(); }
    // For so long the peer may still complete reads. 0 while connected: then it has a say in
    // everything.
    instant left_to_peer() const;
    // In force with the last peer, in ms; 0: our reads are not bounded.
    std::uint32_t in_force_ms() const;

private:
    bool is_needed() const;
    void ask();

    peer& peer_;
    machinery& all_;
    intrusive_list<app_request, in_waiting> held_;
};

} // namespace lockstep::replica
