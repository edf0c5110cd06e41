// The parts of a plan that give a node a replica, for `lockstep replicas` and `lockstep invite`.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/commands/cluster_survey.hpp"

namespace lockstep::daemon {

using disk_states = std::map<std::string, std::vector<disk_state>>; // by node

std::uint64_t new_device_uuid();
bool uses_tls(const config::resource& it);

// Plans to enlarge logical volumes, and refuses other disks that are too small.
class disk_growth {
public:
    // The disk is to have at least that size. It returns the size that it will have.
    result<std::uint64_t> require_bytes(const std::string& node, const replica_disk& disk,
                                        const disk_state& state, std::uint64_t bytes);
    // It is to hold a device of that size. It returns the largest device that will fit.
    result<std::uint64_t> require_room(const std::string& node, const replica_disk& disk,
                                       const disk_state& state, std::uint64_t device_bytes,
                                       unsigned slots);
    bool is_empty() const { return wanted_.bytes.empty(); }
    // LVM knows what a mirrored volume needs. A thin pool without that room gives a note.
    result<> try_on_nodes(const cluster_link& link, std::vector<std::string>& notes) const;
    change::action action() const;

private:
    enlarge_disks wanted_;
    std::map<std::pair<std::string, std::string>, std::uint64_t> taken_; // by node and group
};

// Fails if one is in use, or holds data that may not be overwritten.
result<disk_states> read_new_disks(const cluster_link& link, const disks_by_node& disks,
                                   bool overwrites);

// Checks that `nodes` could run the service of the resource as `model` does, and returns the step
// that gives them its files and units.
result<change::step> plan_service_copy(const cluster_link& link, const std::string& resource,
                                       const std::string& model, const node_list& nodes,
                                       std::vector<std::string>& notes);

} // namespace lockstep::daemon
