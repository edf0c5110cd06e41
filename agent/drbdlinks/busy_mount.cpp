#include "agent/drbdlinks/busy_mount.hpp"

#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>

#include <fmt/format.h>

#include "agent/drbdlinks/carry_out.hpp"
#include "agent/drbdlinks/entries.hpp"
#include "agent/drbdlinks/look.hpp"
#include "kernel/base/program.hpp"

namespace lockstep::drbdlinks {

namespace {

constexpr const char* purpose = "busy";
constexpr unsigned moved_mounts_max = 16;

// MS_MOVE is refused below a shared mount, as systemd makes them all. But a mount follows its mount
// point when that is renamed from a namespace in which it is none. Returns 0 or an errno value.
int rename_mount_point(const std::string& from, const std::string& to) {
    const bool is_renamed = ::unshare(CLONE_NEWNS) == 0 &&
                            ::mount(nullptr, "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
                            ::umount2(from.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) == 0 &&
                            ::rename(from.c_str(), to.c_str()) == 0;
    return is_renamed ? 0 : errno;
}

} // namespace

result<std::string> move_busy_mount(const link& of) {
    const std::string place = free_hidden_name(of.source, purpose);
    const pid_t child = ::fork();
    if (child == 0) {
        ::_exit(rename_mount_point(of.source, place));
    }
    const int code = child < 0 ? errno : WEXITSTATUS(wait_for_program(child).value_or(EINTR << 8));
    if (code != 0) {
        return fail_errno(code, fmt::format("can't move the busy mount {}", of.source), of.where,
                          fmt::format("fuser -vm {} lists the processes that use it", of.source));
    }
    return place;
}

void remove_moved_mounts(const link& of) {
    for (unsigned number = 1; of.bind && number <= moved_mounts_max; ++number) {
        const std::string place = hidden_name(of.source, purpose, number);
        if (exists(place)) {
            ::umount2(place.c_str(), UMOUNT_NOFOLLOW);
            if (!carry_out(step{action::remove_directory, place, {}})) {
                (void)carry_out(step{action::remove_file, place, {}}); // it fails while in use
            }
        }
    }
}

} // namespace lockstep::drbdlinks
