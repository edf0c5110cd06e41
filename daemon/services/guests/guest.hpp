// Asks libvirt, QEMU's tools and the kernel about one guest.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "daemon/services/guests/domain.hpp"

namespace lockstep::guests {

// /etc/lockstep/libvirt/RESOURCE, which the recipe writes on each node.
struct guest_settings {
    std::string guest;
    std::string directory; // the mount point

    // No standby knows the guest, because its definition lies on the resource.
    std::string definition_file() const { return directory + "/guest.xml"; }
};

result<guest_settings> settings_of(const std::string& resource);

// libvirt rewrites the file GUEST.xml here after each change of a running guest.
constexpr const char* status_directory = "/run/libvirt/qemu";

// It returns the standard output.
result<std::string> virsh(std::vector<std::string> arguments, const std::string& input = {});

// That of QEMU; 0 if the guest does not run. It does not ask libvirtd, whose restart is no failure
// of the guest.
pid_t process_of(const std::string& guest);

result<std::string> running_definition(const std::string& guest);

// With the path of a volume in a pool, and all backing files.
result<std::vector<image>> whole_chain(const disk& of);

} // namespace lockstep::guests
