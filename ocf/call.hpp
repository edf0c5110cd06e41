// What the cluster manager calls the agent for: the action, and what the environment says of the
// resource and of its clone. Roles have two names each: promoted and master, unpromoted and slave.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kernel/base/error.hpp"
#include "ocf/options.hpp"

namespace lockstep::ocf {

// OCF's exit codes.
constexpr int code_success = 0;
constexpr int code_failure = 1;
constexpr int code_arguments = 2;
constexpr int code_unimplemented = 3;
constexpr int code_installed = 5;  // something is missing on this node; others may have it
constexpr int code_configured = 6; // wrong on every node
constexpr int code_not_running = 7;
constexpr int code_promoted = 8;

// Null: not set.
using environment = std::function<const char*(const char* name)>;

using node_names = std::set<std::string>;

enum class beside_primary : std::uint8_t { as_ever, no_score, no_score_if_unexpected };

struct parameters {
    std::string resource;
    std::string config_file;
    std::array<int, 4> scores{}; // as adjust_master_score lists them
    bool stop_outdates = false;
    bool ignore_missing_notifications = false;
    std::chrono::seconds wait_for_peer{}; // in start
    beside_primary score_beside_primary = beside_primary::as_ever;
    bool promote_once_beside_primary = false;
    bool unfence_if_all_up_to_date = false;
    std::string unfence_arguments;
    std::string version_from;  // 8.0.0
    std::string version_below; // 10.0.0
    bool connect_only_after_promote = false;
};

// Of the clone, as far as the environment says.
struct clone_facts {
    std::optional<int> clone_max;
    std::optional<int> clone_node_max;
    std::optional<int> promoted_max;
    std::optional<int> promoted_node_max;
    std::optional<bool> notifies;
};

struct notification {
    bool is_post = false;
    std::string operation; // start, stop, promote, demote
    node_names starting;
    node_names stopping;
    node_names promoting;
    node_names demoting;
    node_names promoted;   // before the operation
    node_names unpromoted; // the same
};

struct call {
    action what = action::usage;
    std::chrono::milliseconds limit{}; // then the cluster manager kills the agent
    bool is_probe = false;             // a monitor that asks what runs before anything was started
    bool by_pacemaker = false;         // which says more than a person or a test would
    bool is_managed = true;            // false: the cluster only watches the resource
    std::string instance;              // the name of the cluster's resource; may be empty
    std::string node;                  // this one
    clone_facts clone;
    notification news;
    parameters with;
    std::vector<std::string> remarks; // what is not as it should be and stops nothing
};

// An error has the exit code. Parameters are not judged here: see validation.hpp.
result<call> read_call(int argc, const char* const* argv, const environment& from,
                       const std::string& node);

} // namespace lockstep::ocf
