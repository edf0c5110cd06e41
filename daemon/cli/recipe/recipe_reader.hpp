// Reads a recipe on this node: it runs the commands of the variables, and asks the agents for their
// parameters. It changes nothing.
#pragma once

#include <functional>

#include "daemon/cli/recipe/recipe.hpp"

namespace lockstep::recipe {

// `known`: the built-in placeholders. The commands may need the packages, so those are checked
// first; the last call of `check_packages` also has the names with placeholders. `chosen`
// has values of variables, whose commands are then not run.
result<recipe>
read_recipe(const std::string& bytes, const std::string& file, values known,
            const std::function<result<>(const std::vector<std::string>&)>& check_packages,
            const values& chosen = {});

} // namespace lockstep::recipe
