// What the kernel says about containers: their own files, their mounts, processes and ports.
#pragma once

#include <set>
#include <span>
#include <string>
#include <vector>

#include "daemon/services/containers/engine.hpp"

namespace lockstep::containers {

// One file in the container's own layer for which holds_data() is true; empty if there is none.
result<std::string> data_in_layer(const engine& of, const container& it);

// Sets mount::is_visible. `device` is that of the resource's file system.
void find_visible_mounts(container& it, dev_t device);

// The first process of a running container, and its descendants.
std::vector<pid_t> processes_of(const container& it);

// The names of the published TCP ports through which a connection reaches a listener in its
// container. With an `address` it tries only that one, and otherwise each port's own.
std::set<std::string> answering_ports(std::span<const container> all,
                                      const std::string& address = {});

} // namespace lockstep::containers
