// The questions and actions of the recipe: `lockstep add` takes a project over from its engine.
#pragma once

#include <set>
#include <string>

#include "daemon/services/containers/project_files.hpp"
#include "daemon/services/facts/data_report.hpp"

namespace lockstep::containers {

// "podman" or "docker": the one that has the project's containers.
result<std::string> choose_engine(const std::string& resource, const std::string& project);
// The project keeps its name unless that of another resource has it. This also refuses a project
// that cannot move.
result<std::string> choose_name(const std::string& resource, const engine& in);

// For `data-paths`, before and after `add`. `name` may be empty.
result<facts::data_report> report_data(const engine& in, const std::string& name,
                                       const std::set<std::string>& addresses);

// Stops the containers that the administrator has started, and notes what resume() needs.
result<> hand_over(const std::string& resource, const engine& in);
// Notes on the resource which copy belongs to which volume, and how compose is called.
result<> record(const project_settings& settings);
// After a failed `add`, the project is as it was before hand_over().
result<> resume(const std::string& resource, const engine& in);
// Drops the note of hand_over().
result<> finish(const std::string& resource);

} // namespace lockstep::containers
