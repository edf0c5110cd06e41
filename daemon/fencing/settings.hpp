// The section `fencing` of lockstep.conf, and the same from cman's cluster.conf.
#pragma once

#include <string>
#include <vector>

#include "daemon/config/document.hpp"
#include "daemon/fencing/plan.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::fencing {

constexpr const char* cluster_conf_file = "/etc/cluster/cluster.conf";

// Of the whole lockstep.conf, the section is taken; without it, or without a device in it, the
// devices are those of cluster.conf (`cluster_conf`, if there is such a file, or what the section
// names).
result<plan> read_plan(const std::vector<settings::statement>& document, const std::string& file,
                       const std::string& cluster_conf = cluster_conf_file);

} // namespace lockstep::fencing
