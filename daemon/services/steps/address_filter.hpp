// Makes the kernel drop what a service address sends after a deadline, to the millisecond.
//
// A BPF program at the egress of each interface compares the clock with the deadline, and drops IP
// and ARP packets from that address. It needs no process, and no firewall tool knows of it. It
// drops only for address_filtered_for, by when the address has expired: a filter that is left
// behind does no harm.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "daemon/config/ip_address.hpp"
#include "daemon/services/steps/egress_hook.hpp"
#include "kernel/base/error.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::services {

class address_filter {
public:
    static result<address_filter> load(const settings::ip_address& address,
                                       egress_hook hook = best_egress_hook());

    // By CLOCK_BOOTTIME, in nanoseconds. It waits for no lock, and any thread may call it.
    void set_deadline(std::uint64_t when) const;
    // Call it again for new interfaces, and where the filter was flushed or displaced. Only a
    // failure at `interface`, which has the address, is an error.
    result<> attach(const std::string& interface) const;

    static void remove(const settings::ip_address& address);
    // Whether this kernel and this process have the means.
    static result<> try_out();

private:
    address_filter() = default;
    int attach_to(int interface) const;

    egress_hook hook_ = egress_hook::tcx;
    std::uint32_t key_ = 0;
    std::int64_t clock_offset_ = 0; // of this process's time namespace, which BPF does not see
    owned_fd deadline_;
    owned_fd program_;
};

} // namespace lockstep::services
