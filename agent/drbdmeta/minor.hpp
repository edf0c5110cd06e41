// The minor that metadata belongs to: its lock, which keeps drbdsetup and a second drbdmeta away,
// and whether an engine or the kernel has the disk attached.
#pragma once

#include <optional>
#include <string>

#include "kernel/base/error.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::drbdmeta {

// "7", "minor-7" and "/dev/drbd7" name minor 7, as does a block device with DRBD's major. Nothing
// otherwise.
std::optional<unsigned> minor_of(const std::string& device);

// Holds the locks of a minor until destruction: a private one, and the one in /var/lock that
// drbd-utils and earlier versions use. Root ignores the second if another user could hold it.
class minor_lock {
public:
    // Waits a second for another holder. Errors: exit 20.
    static result<minor_lock> take(unsigned minor);

private:
    minor_lock() = default;

    owned_fd private_;
    owned_fd shared_;
};

// Asks drbdsetup for the disk state. No drbdsetup, no module or no such minor: not attached.
// Errors: exit 20 for an answer that cannot be understood, because "don't know" is not "no".
result<bool> is_attached(unsigned minor);

} // namespace lockstep::drbdmeta
