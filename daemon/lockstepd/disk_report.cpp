#include "daemon/lockstepd/disk_report.hpp"

#include <chrono>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "daemon/lockstepd/resource_table.hpp"
#include "kernel/base/local_time.hpp"

namespace lockstep::daemon {

std::string disk_report::sentence() const {
    const std::string at = fmt::format("{}/{}", resource, volume);
    const std::string when =
        since.empty() ? "since before lockstepd was started" : "since " + since;
    if (disk == "Inconsistent") {
        return fmt::format(
            "volume {}: its disk has failed in part and is Inconsistent {} (on-io-error {}); "
            "repair it, then: drbdadm detach {}, drbdadm attach {}",
            volume, when, policy, at, at);
    }
    return fmt::format(
        "volume {}: its disk has failed or was detached, and is {} {} (on-io-error {}); repair it, "
        "then: drbdadm attach {} (a new disk: drbdadm create-md {} first)",
        volume, disk, when, policy, at, at);
}

std::vector<disk_report> reports_of(const std::vector<engines::disk_loss>& lost,
                                    const std::string& config_file, const std::string& node_name) {
    std::vector<disk_report> all;
    const on_io_error_table policies =
        lost.empty() ? on_io_error_table{} : read_on_io_error(config_file, node_name);
    for (const engines::disk_loss& each : lost) {
        const auto policy = policies.find({each.resource, each.volume});
        if (policy == policies.end()) {
            continue;
        }
        std::string since;
        if (each.since) {
            const std::time_t time = engines::wall_time::clock::to_time_t(*each.since);
            since = fmt::format("{:%FT%T%z}", local_time(time));
        }
        all.push_back({each.resource, each.volume, each.disk, std::move(since), policy->second});
    }
    return all;
}

} // namespace lockstep::daemon
