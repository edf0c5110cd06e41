// Finds the storage that a file lies on, by the mount tables and sysfs. It keeps its answers, so
// each look at the services needs a new one.
#pragma once

#include <sys/types.h>

#include <map>
#include <optional>
#include <string>

#include "daemon/services/facts/file_class.hpp"
#include "daemon/services/mounts/mount_table.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::facts {

// The real path, also of a symbolic link that leads nowhere.
std::string final_target(const std::string& path);

class storage_map {
public:
    static result<storage_map> read();

    int proc() const { return proc_.get(); }
    const mounts::mount_table& mounts() const { return mounts_; }
    // The mount that is visible at exactly this directory. Null: it is no mount point.
    const mounts::mount_entry* mount_on(const std::string& directory) const;

    location of_device(dev_t block_device);
    location of_mount(const mounts::mount_entry& mount);
    // `mount` may belong to the mount namespace of that process.
    location of_open_file(pid_t process, mounts::mount_id mount, dev_t file_system);
    // A path that does not exist yet lies where its nearest directory does, and a symbolic link
    // lies where its target would.
    location of_path(const std::string& path);

private:
    storage_map() = default;
    location of_devices_below(dev_t block_device);

    owned_fd proc_;
    mounts::mount_table mounts_;
    std::map<dev_t, resource_names> replicas_; // a device without a link in by-res has no name
    std::map<dev_t, location> devices_;
    std::map<mounts::mount_id, location> known_mounts_;
};

} // namespace lockstep::facts
