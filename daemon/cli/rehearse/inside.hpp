// The part of a rehearsal that runs in the copy of the system, under that copy's systemd.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "daemon/services/rehearsal/record.hpp"

namespace lockstep::rehearsal {

// Both sides see these files, in this directory of the copy.
constexpr const char* exchange_directory = "/run/lockstep-rehearsal";
constexpr const char* order_file = "order";
constexpr const char* report_file = "report";

struct order {
    std::string resource{};
    std::string pacemakers_answer{};
    std::string check{};                                         // besides that of lockstep.conf
    std::map<std::string, std::vector<std::string>> addresses{}; // of the node, by interface
    std::map<std::string, std::string> mount_options{};          // by device
    std::map<std::string, std::string> device_links{};           // their devices

    NLOHMANN_DEFINE_TYPE_INTRUSIVE_WITH_DEFAULT(order, resource, pacemakers_answer, check,
                                                addresses, mount_options, device_links)
};

// Carries out the order, and writes the report: a record of each resource that it has come to.
result<> rehearse_inside();

} // namespace lockstep::rehearsal
