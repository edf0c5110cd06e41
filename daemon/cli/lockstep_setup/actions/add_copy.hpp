// The actions of `lockstep add` on the new file system. The driver runs on the node with the data.
#pragma once

#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"
#include "daemon/config/service_settings.hpp"

namespace lockstep::daemon {

// Refuses a backing disk that holds other data than a file system of this type, and says whether
// it has that. `is_new`: the resource does not exist yet.
result<bool> has_file_system(const std::string& disk, const services::mount_step& mount,
                             const std::string& resource, bool is_new);

struct data_move {
    std::string resource{};
    std::string device{};
    std::string directory{};
    std::string type{};
    std::string clone{}; // under Pacemaker
    std::vector<std::string> links{};
    std::vector<std::string> initializers{};
    std::vector<std::string> scratch_files{}; // the steps write them, but they hold no data
    bool uses_copy = false;
    std::string saved_directory{}; // for files outside the links; it does not exist yet

    LOCKSTEP_FIELDS(data_move, resource, device, directory, type, clone, links, initializers,
                    scratch_files, uses_copy, saved_directory)
};

// Creates the file system unless there is one, mounts it, and copies while the service runs.
struct copy_in_early {
    static constexpr const char* name = "copy-in-early";
    data_move move{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(copy_in_early, move)
};

// Copies the last differences, runs the initializers, and unmounts the file system.
struct copy_in_rest {
    static constexpr const char* name = "copy-in-rest";
    data_move move{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(copy_in_rest, move)
};

// Removes the links, and unmounts the file system.
struct release_copy {
    static constexpr const char* name = "release-copy";
    data_move move{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(release_copy, move)
};

// The service may have acknowledged writes on the resource, so the old one must get them.
struct copy_back {
    static constexpr const char* name = "copy-back";
    data_move move{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(copy_back, move)
};

} // namespace lockstep::daemon
