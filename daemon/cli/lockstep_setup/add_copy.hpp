// The steps of `lockstep add` on the new file system. This node must be the Primary.
#pragma once

#include <functional>

#include "daemon/cli/lockstep_setup/add_plan.hpp"

namespace lockstep::daemon {

// Refuses a backing disk that holds other data than a file system of this type. `is_new`: the
// resource does not exist yet.
result<> check_content(const std::string& disk, const services::mount_step& mount,
                       const std::string& resource, bool is_new);
result<> make_file_system(const services::mount_step& mount, const std::string& resource);

// Mounts the file system and checks it, calls `stop_service`, copies the files and runs the
// initializers. The file system is unmounted afterwards.
result<> copy_data(const add_plan& plan, const std::function<result<>()>& stop_service);

} // namespace lockstep::daemon
