// The resources of this node, as drbd.conf has them.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::daemon {

struct configured_host {
    std::vector<std::string> names;
    unsigned node_id = 0;
    bool has_disk = true;
    unsigned site = 0; // see agent/config/sites.hpp
};

struct configured_resource {
    std::string name;
    std::vector<std::string> peer_names; // of the other host; empty: not exactly one
    // No write can be missed: a pair has protocol C and fencing resource-and-stonith, and a mesh
    // has quorum majority, and protocol C within each site.
    bool protects = false;
    bool two_primaries = false; // allowed: who is primary is a cluster file system's matter
    std::vector<configured_host> mesh{}; // the other hosts, in a mesh
    bool has_disk = true;
    bool is_mesh = false;
    std::map<unsigned, std::string> disks{}; // of this node, by volume
    unsigned site = 0;                       // of this node
};

struct configured_resources {
    std::vector<configured_resource> all; // those that this node has
    std::set<std::string> unusable;       // and those whose sections have errors
    std::string errors;                   // what is wrong with them, a line or more for each
};

// An error: the file cannot be read, or is wrong as a whole.
result<configured_resources> read_resources(const std::string& file, const std::string& node_name);

// For a daemon that starts: a resource that the file's errors affect comes from its last valid
// copy.
result<configured_resources> read_resources_or_last_valid(const std::string& file,
                                                          const std::string& node_name);

// Those of them for which drbdadm would find that handler now.
result<std::set<std::string>> resources_with_handler(const std::string& file,
                                                     const std::string& node_name,
                                                     const std::string& handler);

// What is done about a disk that fails, as the file says now: DRBD's words for on-io-error, by
// resource and volume. Not of volumes that have no disk here by intention. None: the file can't be
// read.
using on_io_error_table = std::map<std::pair<std::string, unsigned>, std::string>;
on_io_error_table read_on_io_error(const std::string& file, const std::string& node_name);

} // namespace lockstep::daemon
