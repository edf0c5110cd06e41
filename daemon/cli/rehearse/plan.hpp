// Which resources a rehearsal starts, and by which steps. The supervisor and the program in the
// copy of the system make the same plan, each from its own lockstep.conf.
#pragma once

#include <string>
#include <vector>

#include "daemon/config/resource_policy.hpp"

namespace lockstep::rehearsal {

struct member {
    std::string resource;
    std::vector<services::service_step> steps{};
    std::vector<std::string> left_out{}; // names of the steps after these
    std::string check{};
};

struct plan {
    std::vector<member> members; // in the order of their start
    daemon::rehearsal_policy limits;
};

// Empty unless Pacemaker runs the resource. It holds passwords.
result<std::string> ask_pacemaker(const std::string& resource);
result<plan> plan_for(const std::string& resource, const std::string& pacemakers_answer);

} // namespace lockstep::rehearsal
