// What lockstepd knows of the resources of its node, for Pacemaker's constraints: a line each.
//
//   r0 5.12 alpha     its record of version 5.12 says that only alpha has current data
//   r0 5.13           everybody has
//   r1                there is no record; its disks were all in sync when they were seen last
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/pacemaker/fence_handlers/constraint_fencing.hpp"

namespace lockstep::fence_handlers {

struct wish {
    std::string resource;
    std::optional<cib::generation> record;
    std::set<std::string> current;
};

// An error names the line.
result<std::vector<wish>> parse_wishes(std::string_view text);

// Changes what is otherwise. The exit code: 3 if Pacemaker does not run.
int fulfil(const std::vector<wish>& all, constraint_settings settings,
           const std::function<std::unique_ptr<cluster_ports>(const std::string& resource)>& ports);

} // namespace lockstep::fence_handlers
