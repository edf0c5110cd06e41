// What the engine program is told on its command line, and in $LOCKSTEP_ENGINE_OPTIONS.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kernel/base/error.hpp"
#include "kernel/device/front_ends.hpp"
#include "kernel/host/cpu_latency.hpp"
#include "kernel/host/fault_injection.hpp"
#include "kernel/options/options.hpp"

namespace lockstep::engine {

enum class recovery_choice : std::uint8_t { automatic, yes, no };

struct settings {
    std::string resource;
    options::resource_options options;
    std::vector<std::string> command; // that starts such an engine: its program, and its words
    std::string drbdmeta;
    std::string drbdsetup;

    std::string helper;                 // path of drbdadm, or "disabled"
    std::uint32_t helper_limit_s = 300; // 0: none
    std::string log = "syslog";         // or the path of a file
    std::string log_level = "info";     // error, warning, notice, info or debug
    std::string device_directory = "/dev";
    std::string nbd_listen; // ADDRESS:PORT; empty: the unix socket only
    bool device_nodes = true;
    device::device_choice device = device::device_choice::automatic;
    recovery_choice recovery = recovery_choice::automatic;
    bool always_use_vnr = false; // drbd.conf: udev-always-use-vnr
    bool files_as_disks = false;
    bool restart = false; // after a crash
    host::fault_settings faults;
    std::uint32_t peer_buffers_mib = 6;
    std::uint32_t client_buffers_mib = 6;
    std::uint32_t read_lease_ms = 500; // 0: none
    std::uint32_t busy_wait_us = 0;
    std::string undo_directory = "/var/lib/drbd";
    std::uint32_t undo_mib = 1024; // 0: no undo file
    host::cpu_latency_choice cpu_latency;
};

// `words` are the arguments without the program's name; those of the environment come first, so
// that the command line wins. Options that are none of the engine's are the resource's (those of
// drbdsetup resource-options). Errors have code 162.
result<settings> parse_settings(const std::vector<std::string>& words);

// The list of options, for --help.
std::string usage();

} // namespace lockstep::engine
