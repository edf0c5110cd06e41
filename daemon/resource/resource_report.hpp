// What the other daemons and the administrator are told of a resource on this node. Pure.
#pragma once

#include "daemon/resource/local_resource.hpp"

namespace lockstep::daemon {

arbiter::report::entry report_of(const local_resource& resource, const node_situation& node);

// Why the services stay on this node against a request, or why a node that shuts down has given up
// its demotion. Empty: they do not stay.
std::string reason_to_stay(const local_resource& resource, const node_situation& node);

// Of a mesh: all hosts are connected, and have disks that are UpToDate.
bool has_all_hosts(const local_resource& resource);

// The hosts of a mesh that the cluster network does not reach, as bits of mesh_facts.
std::uint32_t unreachable_hosts(const local_resource& resource);

} // namespace lockstep::daemon
