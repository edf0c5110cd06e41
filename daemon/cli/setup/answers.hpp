// What somebody wants set up. The same on all nodes; empty: not said yet.
#pragma once

#include <array>
#include <span>
#include <string>

namespace lockstep::setup {

// Of a mesh: two more hosts can join without new metadata.
inline constexpr const char* bitmap_slots = "4";

struct member {
    std::string name;
    std::string address;
    std::string disk;
    std::string replication_address{}; // empty: `address`, which corosync uses
    std::string fencing{};             // its device: see daemon/cli/editing/fencing_edit.hpp
};

struct answers {
    std::string resource;
    std::string minor;
    std::string port;
    // The first has the data, the second gets a copy, and the third is "none", or votes, or has a
    // disk too.
    std::array<member, 3> nodes;
    std::string failover;        // manual, lockstepd, pacemaker
    std::string secure;          // yes, no
    std::string token{};         // corosync's, in ms; empty: the usual one
    std::string quorum_device{}; // [USER@]HOST
    // A pair gets the metadata of a mesh, so that it can become one while it runs.
    bool has_spare_slots = false;
    bool is_beside_lockstepd = false; // of Pacemaker

    bool has_daemons() const { return failover == "lockstepd" || is_beside_lockstepd; }
    bool is_secure() const { return secure == "yes"; }
    bool has_takeover_means() const { return !quorum_device.empty() || !nodes[0].fencing.empty(); }
    std::span<const member> members() const {
        return {nodes.data(), nodes[2].name == "none" ? 2U : 3U};
    }
    std::span<const member> replicas() const { return {nodes.data(), is_mesh() ? 3U : 2U}; }
    bool is_mesh() const { return !nodes[2].disk.empty(); }
    // Empty: it has none.
    std::string disk_of(const std::string& node) const {
        for (const member& each : replicas()) {
            if (each.name == node) {
                return each.disk;
            }
        }
        return {};
    }
};

} // namespace lockstep::setup
