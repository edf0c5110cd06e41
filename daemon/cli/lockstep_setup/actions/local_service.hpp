// The actions of `lockstep retire --keep-on`: the files of a resource become plain files of one
// node, and systemd runs the service. The driver runs on that node.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/node_tasks.hpp"
#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"

namespace lockstep::daemon {

struct local_copy {
    std::string resource{};
    std::string device{};
    std::string directory{};
    std::string type{};
    std::map<std::string, std::string> links{}; // each source with its path below the directory
    std::string old_suffix{};                   // for the files that the node had at these places

    LOCKSTEP_FIELDS(local_copy, resource, device, directory, type, links, old_suffix)
};

// The sizes of the parts of a mounted resource, or else the room that a node has for them.
struct read_free_space {
    static constexpr const char* name = "read-free-space";
    using answer = std::map<std::string, std::uint64_t>; // by local path
    local_copy copy{};
    answer needed{}; // not empty: it fails if they do not fit

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(read_free_space, copy, needed)
};

struct copy_out_early {
    static constexpr const char* name = "copy-out-early";
    local_copy copy{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(copy_out_early, copy)
};

struct copy_out_rest {
    static constexpr const char* name = "copy-out-rest";
    local_copy copy{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(copy_out_rest, copy)
};

struct discard_local_copy {
    static constexpr const char* name = "discard-local-copy";
    local_copy copy{};

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(discard_local_copy, copy)
};

// Renames the copies to their places, or back.
struct switch_files {
    static constexpr const char* name = "switch-files";
    local_copy copy{};
    bool is_inverse = false;

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(switch_files, copy, is_inverse)
};

// The local service may have acknowledged writes, so the resource must get them.
struct return_local_copy {
    static constexpr const char* name = "return-local-copy";
    local_copy copy{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(return_local_copy, copy)
};

struct local_units {
    node_task service{};
    std::vector<std::vector<std::string>> addresses{}; // the words after `ip address add`

    std::string address_unit() const;
    LOCKSTEP_FIELDS(local_units, service, addresses)
};

struct start_local_service {
    static constexpr const char* name = "start-local-service";
    local_units units{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(start_local_service, units)
};

struct stop_local_service {
    static constexpr const char* name = "stop-local-service";
    local_units units{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(stop_local_service, units)
};

} // namespace lockstep::daemon
