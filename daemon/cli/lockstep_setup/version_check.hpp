// Examines a version on this node. Afterwards the process sees the files of that version.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/apply_here.hpp"
#include "daemon/config/version.hpp"

namespace lockstep::daemon {

// As JSON, with the kinds of findings.hpp.
std::string findings_about(const apply::version& wanted, const apply_here_options& how);

// For a later step of a change, so the engines are not asked, and errors that the node has now are
// left out. The change is taken to give the resource `added` its record, certificates and units.
std::vector<std::string> errors_with(const apply::version& wanted, const std::string& added,
                                     std::set<std::string> known, const apply_here_options& how);

// What doctor finds now, as `known` for another process: see apply::enter_private_view().
std::set<std::string> present_findings(const apply_here_options& how);

} // namespace lockstep::daemon
