// The host setting that selects DRBD 9's behaviour where it differs from 8.4's.
#pragma once

#include "kernel/base/error.hpp"

namespace lockstep {

inline constexpr const char* drbd_mode_variable = "LOCKSTEP_DRBD_MODE";
inline constexpr const char* drbd_mode_file = "/etc/drbd.d/mode";

// The variable, or else the file, holds 8 or 9. The default is 8.
result<bool> is_drbd_9_mode();

} // namespace lockstep
