// What `lockstep add` is going to do. Making the plan changes nothing.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/joining/certificate_plan.hpp"
#include "daemon/cli/lockstep_setup/node_tasks.hpp"
#include "daemon/cli/lockstep_setup/transaction/session.hpp"
#include "daemon/cli/recipe/recipe.hpp"
#include "daemon/cli/setup/answers.hpp"

namespace lockstep::daemon {

struct add_options {
    change_options change;
    std::string resource;
    std::string recipe;                 // a name, or a path
    std::string address;                // empty: the service has none
    std::string address_agent;          // see address_choice.hpp
    std::vector<std::string> variables; // NAME=VALUE
    std::string disk;                   // empty: the resource exists
    std::string interface;
    std::string directory;
    bool uses_copy = false; // the files that the resource holds replace those of this node
};

struct add_plan {
    recipe::recipe service;
    node_task preparation;
    std::vector<std::string> copies; // they move without a link
    std::set<std::string> with;      // other resources that hold data of the service
    setup::answers replicas;         // only with a disk
    std::string resource_text;       // empty: drbd.conf has the resource
    std::string settings_text;       // the whole new lockstep.conf
    std::string crm_text;            // empty under lockstepd
    bool needs_record = false;       // of a new resource; doctor insists on it
    bool is_configured = false; // the manager has the service already, so its data are in place
    bool uses_copy = false;
    bool rehearses = false; // all nodes know that statement
    std::vector<std::string> warnings;
    std::string backup_advice;
    std::string clone;            // under Pacemaker
    bool has_file_system = false; // this node's disk
    task_outcomes surveys;
    certificate_plan certificates;

    bool is_for_pacemaker() const { return !crm_text.empty(); }
    std::vector<std::string> moved_paths() const; // the links and the copies
    std::string text() const;
};

result<> check_majority_for_addition();
result<add_plan> plan_addition(const add_options& how, const std::string& host);

} // namespace lockstep::daemon
