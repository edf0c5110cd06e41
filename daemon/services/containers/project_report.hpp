// Says where the containers of a project keep data, and what they take from their node. Pure.
#pragma once

#include <ctime>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

#include "daemon/services/containers/container.hpp"
#include "daemon/services/facts/data_report.hpp"

namespace lockstep::containers {

// A file with content that a container has created or changed outside its mounts. `changed` is
// unknown for some stopped containers.
bool holds_data(const container& writer, const std::string& path,
                std::optional<std::time_t> changed);

// Of the files that compose opens, these belong to its installation and not to the project.
bool is_file_of_compose(const std::string& path);

enum class node_path : std::uint8_t { missing, special, file, empty_directory, directory };

struct bind_source {
    node_path is = node_path::missing;
    std::string target{}; // the real path
    bool is_replicated = false;
};

struct surroundings {
    std::string engine{};
    std::string resource{}; // empty: the project has not been added
    std::string project{};  // its real directory
    std::string store{};    // the directory of its replicated volumes
    std::set<std::string> addresses{};
    std::set<std::string> stored_keys{};
    std::set<std::string> read_files{};   // by compose or the engine, and not on the resource
    std::set<std::string> own_networks{}; // compose creates them
    std::set<std::string> own_volumes{};  // likewise
    std::map<std::string, bind_source> sources{};     // of all mounts of the kind `bind`
    std::map<std::string, std::string> layer_files{}; // by container id: one that holds data
};

facts::data_report report_of(std::span<const container> all, const surroundings& around);

// Why `add` cannot take these containers. `others` are all other containers of the engine, and
// `services` those that compose would start.
result<> check_movable(std::span<const container> all, std::span<const container> others,
                       const std::set<std::string>& services);

// The source of each bind mount, by the container's role and the destination.
std::map<std::string, std::string> bind_sources_of(std::span<const container> all);

// Compose finds these files by itself, also one that is added later.
bool are_default_files(const container& any);

} // namespace lockstep::containers
