// The host of a quorum device. It has only corosync-qnetd, so ssh is the way to its CA.
#pragma once

#include <string>

#include "kernel/base/error.hpp"

namespace lockstep::setup {

struct device_keys {
    std::string authority;   // qnetd's CA
    std::string certificate; // the cluster's, with its key, as PKCS #12
};

// qnetd tells its clusters apart by the name alone.
struct device_client {
    std::string cluster_name;
    std::string members; // tells this cluster from another one of that name
};

class qnetd_host {
public:
    // `login`: [USER@]HOST. Another user than root needs sudo without a password.
    static result<qnetd_host> named(const std::string& login);

    const std::string& host() const { return host_; }
    // These two change nothing. A closed port passes, because certify() starts qnetd.
    result<> check_port() const;
    result<> check(const device_client& client) const;
    result<device_keys> certify(const device_client& client) const;

private:
    qnetd_host() = default;
    result<std::string> run(const std::string& script, const device_client& client) const;

    std::string user_ = "root";
    std::string host_;
};

} // namespace lockstep::setup
