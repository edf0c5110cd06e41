// Boots a copy of the system by systemd-nspawn, without a network, and in a scope with limits.
// systemd kills the scope when the rehearsal's unit ends, however that happens.
#pragma once

#include <sys/types.h>

#include <map>
#include <string>

#include "daemon/config/resource_policy.hpp"

namespace lockstep::rehearsal {

class container {
public:
    struct settings {
        std::string root;
        std::map<std::string, std::string> binds; // the node's paths, by their paths in the copy
        daemon::rehearsal_policy limits;
        std::string output_file;
    };

    container() = default;
    ~container();
    container(const container&) = delete;
    container& operator=(const container&) = delete;

    result<> start(const settings& how);
    bool has_ended();
    // The kernel has killed a process of it for its limit.
    static bool has_lacked_memory();

private:
    pid_t nspawn_ = 0;
    bool has_ended_ = false;
};

} // namespace lockstep::rehearsal
