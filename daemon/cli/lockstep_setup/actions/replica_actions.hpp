// The driver's actions on the replicas of a resource.
#pragma once

#include <string>

#include "daemon/cli/lockstep_setup/actions/disk_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/file_actions.hpp"
#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"

namespace lockstep::daemon {

// Until these nodes are connected and UpToDate. It fails if the resync makes no progress.
struct await_replicas {
    static constexpr const char* name = "await-replicas";
    enum class purpose : std::uint8_t {
        required,
        patient,      // it does not fail, but is repeated later
        new_replicas, // while a node is offline, they may lack their votes and their record
        last_step,    // as patient; but a lost node must not keep the change open for ever
    };
    std::string resource{};
    node_list nodes{};
    purpose kind = purpose::required;
    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(await_replicas, resource, nodes, kind)
};

// The condition of the removal of disks: those that remain are in sync, and one has the Primary.
struct await_remaining {
    static constexpr const char* name = "await-remaining";
    std::string resource{};
    node_list nodes{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(await_remaining, resource, nodes)
};

// The condition of the withdrawal of new disks: they do not hold the only current copy.
struct check_earlier_copy {
    static constexpr const char* name = "check-earlier-copy";
    std::string resource{};
    node_list added{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(check_earlier_copy, resource, added)
};

// Gives the metadata of one node more bitmap slots, for which its engine must be down. The
// Primary's I/O is suspended meanwhile, so that this disk misses no write.
struct convert_metadata {
    static constexpr const char* name = "convert-metadata";
    std::string resource{};
    std::string node{};
    disks_by_node disks{}; // of all replicas
    unsigned slots = 0;    // 0: it only starts the engine, and resumes the I/O

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(convert_metadata, resource, node, disks, slots)
};

// Applies the files in which a pair is a mesh. Its link is down meanwhile, so the Primary's I/O is
// suspended. The inverse resumes it.
struct become_mesh {
    static constexpr const char* name = "become-mesh";
    std::string resource{};
    node_list nodes{}; // of the pair
    edit_files edit{};
    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(become_mesh, resource, nodes, edit)
};

// The device, and then the file systems on it.
struct grow_device {
    static constexpr const char* name = "grow-device";
    std::string resource{};
    node_list nodes{}; // those with disks
    std::vector<std::uint64_t> device_bytes{};
    bool has_file_system = false;

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(grow_device, resource, nodes, device_bytes, has_file_system)
};

} // namespace lockstep::daemon
