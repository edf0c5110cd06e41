// lockstep add-quorum-device: gives two nodes a third vote from a host with corosync-qnetd.
#pragma once

#include <string>

#include "daemon/cli/lockstep_setup/transaction/session.hpp"

namespace lockstep::daemon {

struct device_options {
    change_options change{};
    std::string login{}; // [USER@]HOST
};

result<> add_quorum_device(const device_options& how, nlohmann::json& report);

} // namespace lockstep::daemon
