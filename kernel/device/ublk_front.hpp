// A ublk device that the engine serves, and a linear mapping of the device mapper upon it, which is
// /dev/drbdN.
//
// The mapping gives what ublk lacks in Linux 6.12: another size while it is in use, and a removal
// that is refused while anybody has it open. The ublk device is as large as a volume can become;
// around the volume it reads as zeroes, so that nothing that looks for partitions, file systems or
// physical volumes finds them twice.
//
//     ublkbM   | 1 GiB of zeroes | the volume | zeroes ...            |
//     drbdN                      |------------|
#pragma once

#include <memory>

#include "kernel/device/block_front.hpp"

namespace lockstep::device {

constexpr std::string_view ublk_front_name = "ublk";

std::unique_ptr<block_front> make_ublk_front(const device_surroundings& around,
                                             const volume_properties& properties,
                                             block_front_owner& owner);

} // namespace lockstep::device
