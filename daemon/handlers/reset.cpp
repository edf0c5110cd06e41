#include "daemon/handlers/reset.hpp"

#include <fcntl.h>
#include <sys/reboot.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::handlers {

namespace {

// Of the first process's namespace, in every kernel: PROC_PID_INIT_INO in include/linux/proc_ns.h.
constexpr ino_t first_namespace = 0xEFFFFFFC;
constexpr unsigned off_within_s = 5;

bool has_the_machine() {
    struct stat file_status = {};
    return ::stat("/proc/self/ns/pid", &file_status) == 0 && file_status.st_ino == first_namespace;
}

// Needs neither a file system nor a lock of the kernel's.
void press_sysrq(char key) {
    const owned_fd trigger(::open("/proc/sysrq-trigger", O_WRONLY | O_CLOEXEC));
    if (trigger.valid() && ::write(trigger.get(), &key, 1) == 1) {
        ::sleep(off_within_s); // switching off is begun by it, not done
    }
}

} // namespace

error reset_this_node(reset_kind how) {
    const bool again = how == reset_kind::boot_again;
    if (has_the_machine()) {
        press_sysrq(again ? 'b' : 'o');
    }
    ::reboot(again ? RB_AUTOBOOT : RB_POWER_OFF);
    return fail_errno(errno, "this node could not be reset", {}, "reset it by hand").value();
}

} // namespace lockstep::handlers
