// What Pacemaker's scheduler says of one replicated resource and its service.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "agent/status/pacemaker_tool.hpp"

namespace lockstep::status {

// The service consists of all resources that must run where the clone is promoted.
struct pacemaker_forecast {
    std::string unknown{};   // why Pacemaker could not be asked; the other fields are then empty
    std::string primitive{}; // Pacemaker's name for the replica
    std::string clone{};
    bool is_managed = false; // Pacemaker would recover a failed replica
    std::set<std::string> active_on{};
    std::set<std::string> fenceable{}; // the nodes that the fencers of the others could fence
    bool has_service = false;
    std::string runs_on{};    // where the clone is promoted and the whole service is started
    std::string down{};       // otherwise: what does not run
    bool is_disabled = false; // by a target-role
    std::string successor{};  // where it would run after the loss of that node
    std::string obstacle{};   // the first loss that it would not survive, and what is in the way
    std::map<std::string, std::string> unfenceable{}; // why they could not fence each other node
    std::uint32_t fencing_digest = 0;                 // of the devices and their constraints
    pacemaker_tool tool = pacemaker_tool::crmsh;      // of the node that has made it

    bool operator==(const pacemaker_forecast&) const = default;
};

} // namespace lockstep::status
