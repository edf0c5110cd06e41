// What a recipe needs on each node with a disk. A node is asked for the program, unit or agent
// itself, because the names of packages differ between systems.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::recipe {

struct need {
    enum class kind : std::uint8_t { package, program, unit, agent };

    kind is = kind::package;
    std::string name;
    std::string debian_package{}; // empty: not known
    std::string rpm_package{};

    // Tasks and manifests hold the words after `needs` as one text, or the name of a package.
    static need of(const std::string& word);
};

// Fails with what is missing, and with the command that installs it.
result<> check_needs(const std::vector<std::string>& words);
// Of the package that is known for it. Both are empty if this node cannot tell.
std::pair<std::string, std::string> package_and_version_of(const std::string& word);

} // namespace lockstep::recipe
