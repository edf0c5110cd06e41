// The files and units that `lockstep add` has set up for a service on each node with a disk.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/node_tasks.hpp"
#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"

namespace lockstep::daemon {

// Lists them, so that they can be copied to another node, and removed.
result<> write_manifest(const node_task& task);

// The task that would prepare another node as this one is.
struct read_service {
    static constexpr const char* name = "read-service";
    using answer = node_task;
    std::string resource{};

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(read_service, resource)
};

struct survey_node {
    static constexpr const char* name = "survey-node";
    using answer = task_outcome;
    node_task task{};

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(survey_node, task)
};

// The task `prepare`, which a node of 0.3.0 knows too.
struct prepare_nodes {
    static constexpr const char* name = "prepare-nodes";
    node_task task{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(prepare_nodes, task)
};

// Removes the files that a node did not have, and enables and starts the units that it had so.
struct unprepare_node {
    static constexpr const char* name = "unprepare-node";
    std::string resource{};
    std::vector<std::string> files{};
    std::map<std::string, earlier_state> earlier{}; // by node

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(unprepare_node, resource, files, earlier)
};

// `surveys`: of at least the nodes of the task.
change::step preparing_step(std::string text, const node_task& task, const task_outcomes& surveys);

// Runs `drbdlinks hide_local_files`. The service runs by then, so a failure is only a warning.
struct hide_local_files {
    static constexpr const char* name = "hide-local-files";
    std::string resource{};
    node_list nodes{};
    std::string advice{}; // is shown afterwards

    change::step step() const;
    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(hide_local_files, resource, nodes, advice)
};

// For new replicas of a service that `lockstep add` has set up; otherwise the step is empty.
change::step hiding_step(const std::string& resource, const node_list& nodes);

// These files, and those that the node's own list has. The units stay disabled.
struct remove_service_files {
    static constexpr const char* name = "remove-service-files";
    std::string resource{};
    std::vector<std::string> files{};

    static remove_service_files of(const node_task& service);
    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(remove_service_files, resource, files)
};

} // namespace lockstep::daemon
