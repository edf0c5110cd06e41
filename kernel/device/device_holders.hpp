// Who uses a block device: for the message that refuses a demotion, and for auto-promote.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace lockstep::device {

// Programs that look at every new device (udev's probes) have it open for a moment.
constexpr std::chrono::milliseconds probes_take_at_most{500};

// The processes that have the device open, and where it is mounted, in words: "mounted on /srv",
// "dd (pid 17)". Empty if nobody is found.
std::string holders_of(std::uint64_t device);

// A file system of this mount namespace has the device's number. That of btrfs has not.
bool is_mounted_here(const std::string& node);

// The device is mounted, lies below another device, or is open for writing. This reads /proc,
// because a test by an exclusive open could make a concurrent mount fail.
bool has_writer(const std::string& node);

} // namespace lockstep::device
