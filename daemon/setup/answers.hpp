// What somebody wants set up. The same on all nodes; empty: not said yet.
#pragma once

#include <array>
#include <span>
#include <string>

namespace lockstep::setup {

struct member {
    std::string name;
    std::string address;
    std::string disk;
};

struct answers {
    std::string resource;
    std::string minor;
    std::string port;
    // The first has the data, the second gets a copy, the third only votes, or is "none".
    std::array<member, 3> nodes;
    std::string failover; // manual, lockstepd, pacemaker
    std::string secure;   // yes, no

    bool is_secure() const { return secure == "yes"; }
    std::span<const member> members() const {
        return {nodes.data(), nodes[2].name == "none" ? 2U : 3U};
    }
    std::span<const member> replicas() const { return {nodes.data(), 2}; }
    // Empty: it has none.
    std::string disk_of(const std::string& node) const {
        return node == nodes[0].name ? nodes[0].disk : node == nodes[1].name ? nodes[1].disk : "";
    }
};

} // namespace lockstep::setup
