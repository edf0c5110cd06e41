#include "kernel/base/private_lock.hpp"

#include <fcntl.h>
#include <sys/stat.h>

namespace lockstep {

std::string private_lock_path(const std::string& name) {
    return "/run/drbd/lock/" + name;
}

owned_fd open_private_lock(const std::string& name) {
    ::mkdir("/run/drbd", S_IRWXU);
    ::mkdir("/run/drbd/lock", S_IRWXU);
    return owned_fd(
        ::open(private_lock_path(name).c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
}

} // namespace lockstep
