#include "daemon/lockstepd/health/io_uring_probe.hpp"

#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>

namespace lockstep::probes {

// The kernel checks the permission before the arguments, so this call never creates a ring.
std::optional<supervision::fault> io_uring_warning() {
    if (::syscall(SYS_io_uring_setup, 0, nullptr) >= 0 || (errno != EPERM && errno != ENOSYS)) {
        return std::nullopt;
    }
    return supervision::fault{
        "engine", "", "io_uring is not available, so no engine could start there again",
        "Set kernel.io_uring_disabled = 0; in a container, allow io_uring in its seccomp profile",
        supervision::severity::degraded};
}

} // namespace lockstep::probes
