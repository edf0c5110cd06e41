// Pacemaker's configuration, read and changed by its own program. CIB_file in the environment: that
// file, as for all of Pacemaker's tools.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "daemon/pacemaker/cib/configuration.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::cib {

// Of errors: there is no Pacemaker on this node, or it does not run.
constexpr int no_pacemaker = 102; // as Pacemaker's tools say it

result<configuration> query(std::chrono::seconds limit);

enum class patched : std::uint8_t {
    done,
    outdated, // the configuration is another one by now: read it again
};
result<patched> apply(const std::string& patch, std::chrono::seconds limit);

// Adds or updates them in one change; see definitions.hpp.
result<> load_definitions(const std::string& text);
// Stops and removes a resource of the top level, with its members and the constraints that name it.
result<> remove_resource(const std::string& id);

} // namespace lockstep::cib
