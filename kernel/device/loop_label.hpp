// The names of the files behind our loop devices, as `losetup -l` shows them: which process serves
// the file. Loop devices belong to the whole machine, so processes of other containers must not be
// taken for dead ones.
//
//   lockstep:drbdMINOR:PID-NAMESPACE:PID:START-TIME:COUNT
//
// The word "drbd" varies with the kind of device (device_kind.hpp).
#pragma once

#include <cstdint>
#include <string>

#include "kernel/device/device_kind.hpp"

namespace lockstep::device {

// A label for a new device of the process that calls this; no two are the same. One that is to
// outlive it has "kept-" before its namespace, so that nobody judges it by that process.
std::string make_loop_label(std::uint32_t minor, bool outlives_process = false,
                            device_kind kind = device_kind::of_primary);
// PID-NAMESPACE:PID:START-TIME, which no other process of this machine has.
std::string process_identity(int pid);
bool is_loop_label(const std::string& label);
// The label names a process of this PID namespace, so that is_label_of_the_dead() can tell.
bool is_local_label(const std::string& label);
// Whether it is a label of ours whose process is known to be gone. Processes of other containers
// are not judged.
bool is_label_of_the_dead(const std::string& label);
// The same, but also for a device that outlives its process. A successor may serve that one.
bool has_creator_ended(const std::string& label);

} // namespace lockstep::device
