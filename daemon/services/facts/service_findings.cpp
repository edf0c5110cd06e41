#include "daemon/services/facts/service_findings.hpp"

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/services/mounts/file_system_state.hpp"

namespace lockstep::facts {

namespace {

constexpr std::size_t shown_bytes_max = 300;

// The names of files are chosen by the service's users, and go to all nodes.
std::string shown(const std::string& name) {
    return daemon::printable_line(
        name.size() > shown_bytes_max ? name.substr(0, shown_bytes_max) + "..." : name);
}

std::string declaration(const subject& service, std::string_view word) {
    return service.is_pacemakers ? fmt::format("in the meta attribute lockstep-{}", word)
                                 : fmt::format("under {} in lockstep.conf", word);
}

} // namespace

std::vector<finding> findings_of_mounts(const subject& service, storage_map& storages) {
    std::vector<finding> all;
    for (const std::string& directory : service.mounts) {
        const mounts::mount_entry* const mount = storages.mount_on(directory);
        const storage lies_on = mount != nullptr ? storages.of_mount(*mount) : storage::memory;
        if (lies_on == storage::memory || lies_on == storage::shared) {
            continue;
        }
        if (lies_on == storage::local && !mount->is_read_only &&
            !is_declared_local(directory, service.local_files)) {
            all.push_back({finding_kind::mount_not_replicated,
                           fmt::format("{} is mounted from {}, which is not replicated", directory,
                                       shown(mount->source)),
                           "Mount a DRBD device there, or list the directory " +
                               declaration(service, "local-files")});
        }
        if (mounts::recorded_errors(mount->device) > 0) {
            all.push_back({finding_kind::file_system_errors,
                           fmt::format("the file system {} has recorded errors", directory),
                           "See dmesg, and run e2fsck as lockstep.conf(5) describes"});
        }
        if (const auto level = mounts::fullness_of(directory);
            level != mounts::fullness::has_room) {
            const bool is_full = level == mounts::fullness::full;
            all.push_back(
                {is_full ? finding_kind::file_system_full : finding_kind::file_system_nearly_full,
                 fmt::format("the file system {} is {}", directory,
                             is_full ? "full, so the service may fail to write or to start"
                                     : "nearly full"),
                 "Delete files or enlarge it; see df and df -i there"});
        }
    }
    return all;
}

// The text has no count, because each change of it is logged and sent to all nodes.
std::optional<finding> finding_of_state(const subject& service,
                                        const std::vector<std::string>& data_paths,
                                        const outside_writes::by_path& written) {
    if (data_paths.empty() && written.empty()) {
        return std::nullopt;
    }
    const std::string first =
        !data_paths.empty()
            ? "the service keeps data in " + shown(data_paths.front())
            : fmt::format("the service's process {} {} {}", shown(written.begin()->second.process),
                          service.is_running ? "writes" : "has written",
                          shown(written.begin()->first));
    if (data_paths.empty() && !written.begin()->second.is_visible) {
        return finding{
            finding_kind::state_outside,
            first + " on another file system than this node has there, which is not replicated",
            "Save that file, and restart the service if it has started before the mount; or else "
            "list the file " +
                declaration(service, "local-files")};
    }
    return finding{
        finding_kind::state_outside,
        fmt::format("{}{} not replicated", first,
                    data_paths.size() + written.size() > 1 ? " and further files, which are"
                                                           : ", which is"),
        fmt::format("Move the data to {} and delete the old copy, or list what a failover may "
                    "leave behind {}",
                    service.mounts.empty() ? "a replicated file system" : service.mounts.front(),
                    declaration(service, "local-files"))};
}

finding finding_of_address(const subject& service, const std::string& address) {
    return {finding_kind::no_listener,
            fmt::format("nothing of the service listens at its address {}", address),
            "Let the server listen at all addresses; if it need not listen, list the address " +
                declaration(service, "unchecked-addresses")};
}

} // namespace lockstep::facts
