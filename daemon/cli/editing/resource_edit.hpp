// Changes of one resource in the text of its file. All other text stays as it is. No I/O.
#pragma once

#include <string>
#include <vector>

#include "agent/config/tree.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::editing {

struct mesh_host {
    std::string name;
    std::string node_id;
    config::socket_address address;
    std::vector<config::volume> volumes;
    bool is_changed = false; // its volumes; otherwise its section at most gets the node id
};

// Makes the resource a mesh of exactly these hosts, which are connected in this order.
result<std::string> with_hosts(std::string text, const std::string& resource,
                               const std::vector<mesh_host>& hosts);

// For a pair that becomes a mesh: quorum takes the place of lockstepd's fencing handler.
// `inherits_fencing`: a section `common` has a fencing policy.
result<std::string> with_quorum(std::string text, const std::string& resource,
                                bool inherits_fencing);

// These two also take a lockstep.conf, and a text that lacks the resource.
result<std::string> without_resource(std::string text, const std::string& resource);
result<std::string> without_services(std::string text, const std::string& resource);

} // namespace lockstep::editing
