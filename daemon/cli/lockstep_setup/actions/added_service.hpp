// The first start of a resource and of its service, by `lockstep add`.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"

namespace lockstep::daemon {

// Makes the driver's node the Primary. That of a new resource becomes the source of the first sync.
struct begin_replication {
    static constexpr const char* name = "begin-replication";
    std::string resource{};
    std::string clone{}; // under Pacemaker
    std::size_t new_replicas = 0;

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(begin_replication, resource, clone, new_replicas)
};

// Until it runs, keeps its files on the resource, and listens at its address.
struct await_added_service {
    static constexpr const char* name = "await-added-service";
    struct health_check {
        std::string unit{};
        std::string command{};

        LOCKSTEP_FIELDS(health_check, unit, command)
    };
    std::string resource{};
    std::vector<std::string> primitives{}; // under Pacemaker
    std::vector<health_check> checks{};    // their failures are shown during a long wait
    std::uint32_t limit_s = 0;
    std::vector<std::string> private_files{}; // of the recipe, which only root can read

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(await_added_service, resource, primitives, checks, limit_s, private_files)
};

// A command of the statement `hand-over`.
struct run_recipe_command {
    static constexpr const char* name = "run-recipe-command";
    std::string command{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(run_recipe_command, command)
};

} // namespace lockstep::daemon
