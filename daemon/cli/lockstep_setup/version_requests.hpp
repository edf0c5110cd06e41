// What lockstepd is asked about the versions of the configuration files.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "daemon/config/version.hpp"

namespace lockstep::daemon {

// This node's daemon: where its files are, and which version the cluster has chosen.
struct daemon_places {
    std::string node;
    std::string state_directory;
    std::string drbd_conf;
    std::string settings;
    std::uint64_t number = 0;
    std::uint64_t id = 0;
    std::string refusal{};   // why it takes no new version now
    bool is_loading = false; // it still loads the chosen version, so the refusal will pass

    // The chosen version and those before it, the newest first.
    std::vector<apply::version> history() const;
    result<apply::file_set> files_of(std::uint64_t version_number) const;
    result<apply::file_set> local_files() const;
    apply::version next_version(apply::file_set files) const;
};

constexpr std::chrono::seconds loading_limit{60};

result<daemon_places> ask_for_places();
// These wait while the daemon loads a version, and also fail with its refusal.
result<daemon_places> ask_for_open_places(); // for up to loading_limit
result<daemon_places> await_open_places(std::chrono::seconds limit);

// The findings of all nodes; see findings.hpp.
result<nlohmann::json> check_version(const apply::version& what);
// Returns when all online nodes have installed it, with each one's problem or an empty text.
result<std::map<std::string, std::string>> submit_version(const apply::version& what);

} // namespace lockstep::daemon
