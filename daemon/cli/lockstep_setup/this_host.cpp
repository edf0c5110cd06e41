#include "daemon/cli/lockstep_setup/this_host.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <set>

#include <fmt/format.h>

#include "daemon/base/process/run_to_end.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/text_file.hpp"
#include "kernel/tls/credentials.hpp"

namespace lockstep::daemon {

namespace {

constexpr std::int64_t seconds_per_day = 86'400;
constexpr std::int64_t expiry_warning_days = 30;

bool uses_tls_here(const config::resource& resource) {
    return config::has_tls(resource.net_options) ||
           std::ranges::any_of(resource.connections, [&](const config::connection& each) {
               return config::has_tls(each.net_options) &&
                      std::ranges::count(each.ends, resource.me, &config::connection::end::host) !=
                          0;
           });
}

void check_certificates(const std::set<std::string>& own_names, doctor::findings& into) {
    const auto files = tls::read_files();
    for (const std::string& each : own_names) {
        const result<> usable =
            files.and_then([&](const auto& own) { return tls::check_identity(own, each); });
        if (!usable) {
            into.error(usable.error().where, usable.error().what, usable.error().remedy);
            return;
        }
    }
    for (const std::string& key : std::set{files->client.key.path, files->server.key.path}) {
        if (struct stat mode = {};
            ::stat(key.c_str(), &mode) == 0 && (mode.st_mode & S_IROTH) != 0) {
            into.warning(key, "its mode lets all users read the private key", "chmod 600 it");
        }
    }
    const std::int64_t days =
        (tls::read_expiry().value_or(0) - std::time(nullptr)) / seconds_per_day;
    if (days < expiry_warning_days) {
        into.warning(
            files->client.certificate.path,
            fmt::format(
                "the certificate, its CA or a revocation list expires within {} days; then no new "
                "connection is possible",
                days + 1),
            "renew a certificate with lockstep certificates; get a new revocation list from its "
            "CA");
    }
}

bool has_fuse() {
    const owned_fd device(::open("/dev/fuse", O_RDWR | O_CLOEXEC));
    struct stat found = {};
    return ::fstat(device.get(), &found) == 0 && found.st_rdev == makedev(10, 229);
}

// The policy labels drbdadm and drbdsetup, so an engine that systemd or Pacemaker starts is
// confined.
void check_selinux(doctor::findings& into) {
    if (read_file_unchanged("/sys/fs/selinux/enforce").value_or("").starts_with('1') &&
        run_to_end({{"semodule", "--list-modules"}, {}, {}, std::chrono::seconds(30)})
                .output.find("permissive_drbd_t") == std::string::npos) {
        into.warning("SELinux",
                     "it is enforcing, and its domain drbd_t has no FUSE, loop devices or "
                     "listening sockets: an "
                     "engine that systemd or Pacemaker starts may fail",
                     "run semanage permissive -a drbd_t");
    }
}

void check_kernel(doctor::findings& into) {
    check_selinux(into);
    if (::access("/dev/ublk-control", F_OK) != 0 && !has_fuse()) {
        into.warning(
            "/dev/fuse",
            "it is not usable and ublk is not loaded, so a promotion can't create /dev/drbdN",
            "run modprobe fuse; in a container, pass the device in");
    }
}

} // namespace

void check_this_host(const config::document& drbd, const std::string& gets_certificate,
                     doctor::findings& into) {
    std::set<std::string> own_names;
    bool has_resources = false;
    for (const auto& each : drbd.resources) {
        has_resources |= each->me != nullptr;
        if (each->me != nullptr && each->name != gets_certificate && uses_tls_here(*each)) {
            own_names.insert(each->me->certificate_names());
        }
    }
    if (!own_names.empty()) {
        check_certificates(own_names, into);
    }
    // The in-kernel DRBD needs no FUSE.
    if (has_resources && ::access("/proc/drbd", F_OK) != 0) {
        check_kernel(into);
    }
}

} // namespace lockstep::daemon
