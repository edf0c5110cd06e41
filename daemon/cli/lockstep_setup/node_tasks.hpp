// What `lockstep add` and `lockstep doctor` need done on every node. The daemons relay a task as
// JSON, and each runs it by `lockstep-setup apply-here task`.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/this_setup.hpp"
#include "daemon/cli/lockstep_setup/transaction/json_fields.hpp"
#include "daemon/cli/recipe/recipe.hpp"

namespace lockstep::recipe {
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(file_access, mode, group)
} // namespace lockstep::recipe

namespace lockstep::daemon {

struct node_task {
    // survey: changes nothing. prepare: brings the resource up, stops the units, writes the files.
    // owners: only those of the links that lockstep.conf names.
    std::string action;
    std::string resource{};
    std::vector<std::string> nodes{}; // that prepare; the first one has the data
    std::string disk{};               // empty: the resource is up already
    std::string minor{};
    std::string interface {};
    std::vector<std::string> packages{};
    std::vector<std::string> links{};
    std::vector<std::string> enabled{}; // units
    std::vector<std::string> disabled{};
    std::map<std::string, std::string> files{};
    std::map<std::string, recipe::file_access> access{}; // of files that differ from the default
    std::string network{}; // the service address with its length; empty: `interface` was given
    std::vector<std::string> started{};  // the units of the steps
    std::vector<std::string> required{}; // those that must exist
    std::vector<std::string> owners{};   // of the linked files on the first node: "user mysql"
    std::uint64_t device_uuid = 0;       // for new metadata; see drop_replica
    bool has_spare_slots = false;        // as in setup::disk_use
    std::set<std::string> needs{};       // see facts::data_report

    LOCKSTEP_FIELDS(node_task, action, resource, nodes, disk, minor, interface, packages, links,
                    enabled, disabled, files, access, network, started, required, owners,
                    device_uuid, has_spare_slots, needs)
};

// What a node had of the files and units of a task, before it was prepared.
struct earlier_state {
    std::set<std::string> files{};
    std::vector<std::string> enabled{};
    std::vector<std::string> active{};

    LOCKSTEP_FIELDS(earlier_state, files, enabled, active)
};

struct task_outcome {
    bool has_disk = false;
    std::vector<std::string> problems{};
    std::map<std::string, unsigned> owners{}; // of the linked files: "user mysql" and its id
    bool is_of_0_3 = true;    // such a node ignores the fields from node_task::access on
    std::string interface {}; // in the network of the service address
    std::uint64_t disk_bytes = 0;
    std::map<std::string, std::string> versions{}; // by package
    std::set<std::string> locales{};
    earlier_state earlier{};

    LOCKSTEP_FIELDS(task_outcome, has_disk, problems, owners, is_of_0_3, interface, disk_bytes,
                    versions, locales, earlier)
};

using task_outcomes = std::map<std::string, task_outcome>; // by node; offline ones are missing

result<task_outcomes> run_on_all_nodes(const node_task& task);
result<std::string> run_task_here(const std::string& text, const setup_files& files);
task_outcome survey_here(const node_task& task, const setup_files& files);

// A replicated file keeps the number of its owner, whatever that means on the next node.
std::vector<error> differing_owners(const task_outcomes& all);
// Of the files at the top of these links, as `node_task::owners`.
std::vector<std::string> owners_of(const std::vector<std::string>& links);
// What the other nodes have in another version than `first`, or lack.
std::vector<std::string> differences_from(const std::string& first, const task_outcomes& all);
// 0 if it cannot be opened.
std::uint64_t size_of_disk(const std::string& path);
std::string problems_text(const task_outcomes& all);
// Fails with the problems of all nodes, and with their differing owners.
result<> problems_in(const task_outcomes& all);

} // namespace lockstep::daemon
