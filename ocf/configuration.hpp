// What drbd.conf says of the resource, as far as the agent has to know it.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::ocf {

struct configured_resource {
    bool stacked = false; // on another resource, on this node
    bool two_primaries = false;
    bool is_mesh = false; // all of its hosts are replicated to
    // Names of the other nodes, if there are several: drbdadm has to be told which one is meant.
    std::set<std::string> peers_to_choose;
};

// An error has the exit code: whatever is wrong, other nodes may have a better file.
result<configured_resource> read_configuration(const std::string& file, const std::string& resource,
                                               const std::string& node);

// From the last valid version of the file; empty if none was saved.
std::optional<configured_resource>
read_last_valid(const std::string& file, const std::string& resource, const std::string& node);

} // namespace lockstep::ocf
