// The version of the running Linux, for features that a program cannot ask for beforehand.
#pragma once

#include <sys/utsname.h>

#include <sstream>
#include <string>
#include <utility>

namespace lockstep {

inline std::string kernel_release() {
    utsname system = {};
    ::uname(&system);
    return system.release;
}

inline bool is_kernel_at_least(unsigned major, unsigned minor) {
    std::pair<unsigned, unsigned> version;
    char dot = 0;
    std::istringstream(kernel_release()) >> version.first >> dot >> version.second;
    return version >= std::pair(major, minor);
}

} // namespace lockstep
