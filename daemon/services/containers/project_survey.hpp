// Asks the engine and the kernel for all that report_of() needs, and completes its report.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "daemon/services/containers/project_files.hpp"
#include "daemon/services/facts/data_report.hpp"

namespace lockstep::containers {

// Fails if a bind mount has another source than in `sources`, which are from bind_sources_of().
result<> check_sources(const std::map<std::string, std::string>& sources,
                       std::span<const container> all);

// Before `add`, the settings have no resource. `addresses` are those of the service.
result<facts::data_report> survey_project(const engine& in, const project_settings& settings,
                                          std::vector<container> all,
                                          const std::set<std::string>& addresses);

} // namespace lockstep::containers
