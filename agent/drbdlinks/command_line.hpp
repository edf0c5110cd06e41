// The command line of drbdlinks, and the environment that says the same for an OCF resource.
#pragma once

#include <cstdint>
#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::drbdlinks {

enum class verb : std::uint8_t {
    start,
    stop,
    automatic,
    status,
    monitor,
    list,
    checklinks,
    initialize,
    hide,
    clean,
    validate,
    meta_data,
    help,
};

constexpr const char* default_suffix = ".drbdlinks";

struct invocation {
    verb what = verb::help;
    std::string file;                    // the configuration
    std::string suffix = default_suffix; // of what stands aside while a link is up
    int verbosity = 0;
    bool force = false; // the mountpoint counts as mounted
    bool ocf = false;   // called by a cluster manager as a resource agent
    bool probe = false; // which asks what runs here before it starts anything
};

constexpr int code_usage = 2;

// An error has the exit code and, in its remedy, the usage.
result<invocation> read_command_line(int argc, char** argv);
std::string help_text();

} // namespace lockstep::drbdlinks
