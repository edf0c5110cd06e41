// Attaches a BPF program to the egress of an interface. It stays there when its process ends.
//
// Linux has tcx from 6.6 on. Its programs run before all filters of tc, and one that accepts a
// packet hides it from the rest, so ours must be first there. Older kernels need a clsact qdisc,
// which excludes an ingress qdisc; a qdisc that we have added goes with its last filter.
#pragma once

#include <linux/bpf.h>

#include <cstdint>
#include <string>

namespace lockstep::services {

constexpr int loopback_interface = 1; // its index in each network namespace

enum class egress_hook : std::uint8_t { tcx, clsact };

egress_hook best_egress_hook();

// `key` tells our programs apart. A program must be loaded under this name.
std::string egress_program_name(std::uint32_t key);

// Takes the place of an earlier program with that key, at either hook. Changes nothing if the
// program is in place. Returns 0 or an errno value.
int attach_at_egress(egress_hook hook, int interface, std::uint32_t key, int program);
void detach_from_egress(int interface, std::uint32_t key);

// bpf(2), which the C library lacks.
int call_bpf(bpf_cmd command, bpf_attr& arguments);
bpf_attr empty_bpf_arguments();

} // namespace lockstep::services
