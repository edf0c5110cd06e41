// The section <rm> of cman's cluster.conf: what rgmanager runs, and where.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::cman {

// <fs name="data" device="/dev/drbd0" .../>, with what is in it: that starts later and stops
// earlier.
struct service_part {
    std::string kind; // "fs"
    std::map<std::string, std::string> options;
    std::vector<service_part> parts;
    std::string where; // FILE:LINE

    std::string option(const std::string& name) const;
};

struct failover_node {
    std::string name;
    std::uint32_t priority = 0; // 1 is the best, 100 and 0 are the last
};

struct failover_domain {
    std::string name;
    std::vector<failover_node> nodes;
    bool is_ordered = false;    // by priority
    bool is_restricted = false; // nowhere else
    bool fails_back = true;
    std::string where; // FILE:LINE
};

// What is done when a part of it fails.
enum class recovery : std::uint8_t { restart, relocate, disable, restart_or_disable };

// <service> or <vm>: what runs on one node at a time.
struct service {
    std::string name;
    std::string domain; // empty: anywhere
    recovery after_failure = recovery::restart;
    std::uint32_t restarts_max = 0;       // then it moves; 0: never for that
    std::uint32_t restart_counts_for = 0; // seconds; 0: for ever
    bool starts_itself = true;
    bool is_exclusive = false;       // never beside another one
    std::string needs;               // the name of another one that has to run
    bool ends_with_it = true;        // when that one stops
    std::vector<service_part> parts; // in the order in which they start
    std::string where;               // FILE:LINE
};

struct managed_services {
    std::vector<failover_domain> domains;
    std::vector<service> services;
    std::vector<std::string> notes; // what rgmanager did not understand either, a sentence each
};

// `file`: for messages only. An error names the place. Of a resource that is named by `ref` the
// part has the options. A virtual machine is a service with one part.
result<managed_services> parse_services(std::string_view text, const std::string& file);

} // namespace lockstep::cman
