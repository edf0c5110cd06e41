// The times of a failover that follow from corosync's token, so that one number sets them all.
#pragma once

#include <algorithm>
#include <chrono>
#include <optional>

namespace lockstep::corosync {

// A default value has the times of release 0.3.0.
struct failover_times {
    // A service address is silent so long after its engine last proved that it may serve.
    std::optional<std::chrono::milliseconds> address_lease{};
    // Where two halves want to fence each other, the one that serves nobody waits so long.
    std::chrono::milliseconds fencing_delay{2000};
    // For the ping of a peer that may have failed; none: ping-timeout of drbd.conf.
    std::optional<std::chrono::milliseconds> ping_limit{};
};

// A longer one would outlast the lifetime of the address in the kernel.
constexpr std::chrono::milliseconds address_lease_max{3000};

inline failover_times times_for(std::chrono::milliseconds token) {
    using std::chrono::milliseconds;
    // A shorter lease would gain nothing, because a promotion waits for the engines' read lease.
    constexpr milliseconds address_lease_min{500};
    constexpr milliseconds usual_ping_timeout{500};
    failover_times made;
    if (token != milliseconds(0)) {
        made.address_lease = std::clamp(token, address_lease_min, address_lease_max);
        made.fencing_delay = std::min(token, made.fencing_delay);
        made.ping_limit = token / 2 < usual_ping_timeout ? std::optional(token / 2) : std::nullopt;
    }
    return made;
}

} // namespace lockstep::corosync
