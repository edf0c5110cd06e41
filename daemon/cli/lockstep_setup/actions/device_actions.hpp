// The actions that connect the nodes to a quorum device.
#pragma once

#include <string>

#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"

namespace lockstep::daemon {

constexpr const char* device_key_directory = "/etc/corosync/qdevice/net/nssdb";

// Fails unless this node could run corosync-qdevice, and reaches that host.
struct try_device {
    static constexpr const char* name = "try-device";
    using answer = bool;
    std::string login{};

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(try_device, login)
};

// Has the host sign a new key, and gives it to the nodes. So the key is in no journal.
struct certify_cluster {
    static constexpr const char* name = "certify-cluster";
    std::string login{};
    std::string cluster_name{};
    std::string members{};
    node_list nodes{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(certify_cluster, login, cluster_name, members, nodes)
};

// Keys that were there before are kept beside the new ones. Without a certificate it restores them.
struct install_device_keys {
    static constexpr const char* name = "install-device-keys";
    blob authority{};
    blob certificate{};

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(install_device_keys, authority, certificate)
};

// Until lockstepd counts the vote.
struct await_device {
    static constexpr const char* name = "await-device";
    unsigned limit_s = 60;

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(await_device, limit_s)
};

} // namespace lockstep::daemon
