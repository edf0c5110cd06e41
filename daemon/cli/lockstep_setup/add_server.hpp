// What `lockstep add` and `lockstep doctor` ask the server on this node. Nothing here changes it.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/recipe/recipe_check.hpp"

namespace lockstep::daemon {

// The links of the recipe, and those that the answers of its `data-paths` need. Fails if one of
// them cannot move. `file`: of the recipe. With `has_copy`, a path may be missing on this node.
result<std::vector<std::string>> links_of_server(const recipe::recipe& service,
                                                 const std::string& resource,
                                                 const std::string& file, bool has_copy);

// Fails if the service writes state outside its links, or another process writes inside them.
result<> check_writers(const recipe::recipe& service, const std::string& file);

// Why the check fails now; empty if it passes, or if its unit does not run.
std::string failure_of(const recipe::health_check& check);

// What the programs in /usr/lib/lockstep/recipes/doctor find. Each prints a line for a finding: its
// place, its text and its remedy, separated by tabs.
std::vector<error> warnings_of_recipes();

// The sources of the links in a file of drbdlinks.
std::vector<std::string> links_in(const std::string& file);

} // namespace lockstep::daemon
