// The files in which lockstep-compose keeps what it knows about a project.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "daemon/services/containers/engine.hpp"
#include "daemon/services/containers/project_health.hpp"

namespace lockstep::containers {

// /etc/lockstep/compose/RESOURCE, which the recipe writes on each node.
struct project_settings {
    std::string resource{};
    std::string engine{};
    std::string project{};
    std::string directory{}; // the mount point
    std::string name{};
};

// In lower case, and without the characters that compose refuses in a name.
std::string plain_name(const std::string& text);

result<std::vector<project_settings>> all_projects();
result<project_settings> project_of(const std::string& resource);

// DIRECTORY/.lockstep-compose, which moves with the service.
struct project_notes {
    words files{};
    words environment_files{};
    std::set<std::string> answered_ports{};
    // Until the first start: the source of each bind mount before `add`, by role and destination.
    std::map<std::string, std::string> earlier_sources{};
    std::set<std::string> read_files{}; // by compose, at the last start
};

// The project as `add` has found it. The node on which `add` runs keeps this until the end.
struct original_project {
    struct volume {
        std::string source{};
        ino_t inode = 0;
    };

    invocation how{};
    std::set<std::string> ids{};
    bool was_running = false;
    std::set<std::string> answered_ports{};
    std::map<std::string, std::string> restart_policies{}; // by id
    std::map<std::string, std::string> sources{};          // of bind mounts
    std::map<std::string, volume> anonymous_volumes{};     // by key
};

std::string notes_file(const project_settings& of);
std::string original_file(const std::string& resource);
std::string duties_file(const std::string& resource);

// For project_notes, original_project and duties. A missing file gives the default value.
template <class Value>
result<Value> load(const std::string& file);
// It does not write an unchanged file.
template <class Value>
result<> store(const std::string& file, const Value& what);

} // namespace lockstep::containers
