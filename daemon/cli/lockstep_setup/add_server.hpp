// What `lockstep add` and `lockstep doctor` ask the server on this node. Nothing here changes it.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "daemon/cli/recipe/recipe_check.hpp"

namespace lockstep::daemon {

// Where the server has its data, and what it takes from its node.
struct server_survey {
    std::vector<std::string> links{};        // the recipe's, and those that its `data-paths` need
    std::vector<std::string> copies{};       // they move without a link; see facts::data_report
    std::set<std::string> other_resources{}; // they hold some of its data
    std::set<std::string> needs{};
    bool has_own_users = false;
};

// Fails if some data cannot move, if the server writes state outside the paths that move, or if
// another process writes inside them. `file`: of the recipe. With `has_copy`, a path may be missing
// on this node.
result<server_survey> survey_server(const recipe::recipe& service, const std::string& resource,
                                    const std::string& file, bool has_copy);

// Why the check fails now; empty if it passes, or if its unit does not run.
std::string failure_of(const recipe::health_check& check);

// What the programs in /usr/lib/lockstep/recipes/doctor find. Each prints a line for a finding: its
// place, its text and its remedy, separated by tabs.
std::vector<error> warnings_of_recipes();

// Whether a command of `data-paths` says that the owners of the service's files mean nothing on the
// node. If none can answer, the owners count.
bool has_own_users(const services::service_declarations& declared);

// The sources of the links in a file of drbdlinks.
std::vector<std::string> links_in(const std::string& file);

} // namespace lockstep::daemon
