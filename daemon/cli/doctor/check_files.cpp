#include <fmt/format.h>

#include "daemon/cli/doctor/checks.hpp"
#include "daemon/cli/doctor/corosync_refusal.hpp"

namespace lockstep::doctor {

void check_files(const setup& all, findings& into) {
    constexpr unsigned read_by_others = 0044;
    constexpr unsigned written_by_others = 0022;
    for (const file_on_disk& each : all.files) {
        if (!each.is_roots || (each.mode & written_by_others) != 0) {
            into.error(each.path,
                       "the file controls programs that run as root, and others can change it",
                       fmt::format("chown root {0} && chmod go-w {0}", each.path));
        }
        if (each.has_secret && (each.mode & read_by_others) != 0) {
            into.error(each.path, "the file contains a password, and others can read it",
                       fmt::format("chmod 600 {}", each.path));
        } else if (each.seems_secret && (each.mode & read_by_others) != 0) {
            into.warning(each.path, "the file seems to contain a password, and others can read it",
                         fmt::format("chmod 600 {}", each.path));
        }
    }
    for (const std::string& each : all.missing_programs) {
        into.error("", each, "install it, or correct the line that names it");
    }
}

void examine(const setup& all, findings& into) {
    for (const auto check : {check_names, check_fencing, check_devices, check_quorum, check_times,
                             check_clones, check_users, check_files, check_units, check_mounts,
                             check_addresses, check_mesh_options, check_start}) {
        check(all, into);
    }
}

} // namespace lockstep::doctor
