// Whether a service address that the cluster does not use yet is free.
#pragma once

#include <map>
#include <set>
#include <string>

#include "daemon/cli/doctor/setup.hpp"

namespace lockstep::daemon {

struct address_survey {
    // lockstepd has a step with it on this node, so an answer may come from the service itself.
    std::set<std::string> known;
    std::map<std::string, error> answered; // the others, if a host answers for them
};

// It takes a second for each address that is new and free.
address_survey survey_addresses(const doctor::setup& all);

// For `lockstep add`: the step is in no file yet.
result<> check_new_address(const doctor::setup& all, const doctor::address_step& step);

} // namespace lockstep::daemon
