// Asks the engine and the kernel for all that report_of() needs, and completes its report.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "daemon/services/containers/project_files.hpp"
#include "daemon/services/facts/data_report.hpp"

namespace lockstep::containers {

// Before `add`, the settings have no resource. `addresses` are those of the service.
result<facts::data_report> survey_project(const engine& in, const project_settings& settings,
                                          std::vector<container> all,
                                          const std::set<std::string>& addresses);

} // namespace lockstep::containers
