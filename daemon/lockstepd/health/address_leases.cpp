#include "daemon/lockstepd/health/address_leases.hpp"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "daemon/services/steps/address_guard.hpp"

namespace lockstep::probes {

using std::chrono::milliseconds;

// 0: the resource has no address with a lease.
static result<milliseconds> longest_lease(const daemon::resource_terms& terms,
                                          const result<>& means) {
    milliseconds longest{0};
    for (const services::service_step& each : terms.policy.services) {
        if (terms.has_disk && each.address && services::has_lease(*each.address)) {
            auto lease = services::enforced_lease(*each.address, means);
            if (!lease) {
                return lease;
            }
            longest = std::max(longest, *lease);
        }
    }
    return longest;
}

// The cause of a failure may pass, such as a lack of memory or of a module.
const result<>& address_leases::means() const {
    if (!means_ && daemon::boot_time() >= tried_at_ + 60 * supervision::second) {
        means_ = services::address_filter::try_out();
        tried_at_ = daemon::boot_time();
    }
    return means_;
}

void address_leases::add_to(supervision::node_health& own,
                            const daemon::local_resources& resources) const {
    std::ranges::copy(sources_.faults(), std::back_inserter(own.faults));
    for (const auto& [name, resource] : resources.all()) {
        const result<milliseconds> lease = longest_lease(resource->terms(), means());
        if (!lease) {
            own.faults.push_back(
                {"address-lease", name,
                 fmt::format(
                     "a failover from this node waits {:.1f} s for its address to expire: {}",
                     std::chrono::duration<double>(services::address_expires_within).count(),
                     lease.error().text()),
                 "The shorter wait needs bpf(2), and before Linux 6.6 the modules cls_bpf and "
                 "sch_ingress and an interface without an ingress qdisc: see lockstepd(8)",
                 supervision::severity::degraded});
        } else if (*lease != milliseconds(0)) {
            own.address_leases_ms[name] = static_cast<std::uint32_t>(lease->count());
        }
    }
}

} // namespace lockstep::probes
