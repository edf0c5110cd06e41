// Finds out which leases the filters of this node's service addresses enforce. The other nodes wait
// that long after its loss.
#pragma once

#include "daemon/base/loop/timer.hpp"
#include "daemon/lockstepd/health/source_probe.hpp"
#include "daemon/resource/local_resources.hpp"
#include "daemon/services/steps/address_filter.hpp"

namespace lockstep::probes {

class address_leases {
public:
    explicit address_leases(const source_probe& sources) : sources_(sources) {}

    // Adds the leases, or warnings, and the faults of what would fall silent with a lease.
    void add_to(supervision::node_health& own, const daemon::local_resources& resources) const;

private:
    const result<>& means() const;

    const source_probe& sources_;
    mutable result<> means_ = services::address_filter::try_out();
    mutable arbiter::instant tried_at_ = daemon::boot_time();
};

} // namespace lockstep::probes
