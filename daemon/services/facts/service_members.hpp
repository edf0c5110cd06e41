// Says to which service a process belongs.
//
// A unit has its control group. What an agent or a command leaves running has the step's instance
// in its environment, or an ancestor that has. The programs that the cluster manager still waits
// for, such as a monitor, are no part of the service. The command of data-paths names the
// processes that another daemon runs for the service, such as containers.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "daemon/services/facts/process_facts.hpp"
#include "daemon/services/facts/unit_family.hpp"

namespace lockstep::facts {

// The part of a service that a process belongs to.
struct owner {
    std::string resource;
    std::string name; // of the unit or the instance; empty for an adopted process
    bool is_unit = false;
    // A command of data-paths has named the process, and judges what it writes in its own root.
    bool is_named = false;
};

class service_members {
public:
    void add(const std::string& resource, const unit_family& units,
             const std::vector<std::string>& instances, const std::set<pid_t>& named);
    std::vector<owner> owners_of(const process& member);

    // Many servers overwrite their environment. They still run in the control group of the cluster
    // manager, and this returns their first process. 0: `member` is no such server.
    pid_t unmarked_server_of(const process& member) { return origin_of(member).unmarked_server; }
    void adopt(pid_t server, const std::string& resource) { adopted_.emplace(server, resource); }
    // A process may have ended, or have got another parent.
    void forget_processes() { origins_.clear(); }

private:
    struct origin {
        bool is_managers = false;
        std::string instance{};
        pid_t unmarked_server = 0;
    };

    origin origin_of(const process& member);

    const std::string own_unit_ = read_process(::getpid()).value_or(process{}).unit;
    std::multimap<std::string, std::string> units_; // the values of all four are resources
    std::multimap<std::string, std::string> instances_;
    std::multimap<pid_t, std::string> adopted_;
    std::multimap<pid_t, std::string> named_;
    std::map<pid_t, origin> origins_;
};

} // namespace lockstep::facts
