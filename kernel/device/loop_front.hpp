// A loop device on a FUSE file that the engine serves: it needs nothing but what every kernel since
// 5.8 brings. Another engine can take it over where FUSE sends open requests again (Linux 6.9).
#pragma once

#include <memory>

#include "kernel/device/block_front.hpp"

namespace lockstep::device {

constexpr std::string_view loop_front_name = "loop";

std::unique_ptr<block_front> make_loop_front(const device_surroundings& around,
                                             const volume_properties& properties,
                                             block_front_owner& owner);

} // namespace lockstep::device
