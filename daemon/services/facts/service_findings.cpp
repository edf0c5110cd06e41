#include "daemon/services/facts/service_findings.hpp"

#include <algorithm>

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
        const storage lies_on = mount != nullptr ? storages.of_mount(*mount).is : storage::memory;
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

std::optional<finding> finding_of_report(const subject& service, const data_report& report) {
    const auto fault = std::ranges::find_if(report.faults, [&](const unreplicated& each) {
        return !is_declared_local(each.path, service.local_files);
    });
    if (report.copies.empty() && fault == report.faults.end()) {
        return std::nullopt;
    }
    const auto line = [](const std::string& text) {
        return daemon::printable_line(daemon::cut_at_word(text, 2 * shown_bytes_max));
    };
    if (!report.copies.empty()) {
        return finding{finding_kind::state_outside, line(report.copies.front().text),
                       line(report.copies.front().remedy)};
    }
    return finding{finding_kind::state_outside, line(fault->text),
                   fmt::format("{}. If a failover may leave {} behind, list it {}",
                               line(fault->remedy), shown(fault->path),
                               declaration(service, "local-files"))};
}

// The text has no count, because each change of it is logged and sent to all nodes.
std::optional<finding> finding_of_state(const subject& service,
                                        const std::vector<std::string>& data_paths,
                                        const outside_writes::by_path& written,
                                        const std::map<std::string, std::string>& other_resources) {
    if (data_paths.empty() && written.empty()) {
        return std::nullopt;
    }
    const std::string first =
        !data_paths.empty()
            ? "the service keeps data in " + shown(data_paths.front())
            : fmt::format("the service's process {} {} {}", shown(written.begin()->second.process),
                          service.is_running ? "writes" : "has written",
                          shown(written.begin()->first));
    if (const auto other =
            other_resources.find(data_paths.empty() ? written.begin()->first : data_paths.front());
        other != other_resources.end()) {
        return finding{finding_kind::state_outside,
                       fmt::format("{}, which lies on the resource {} and may move without it",
                                   first, other->second),
                       service.is_pacemakers
                           ? "Move the data, or mount that resource in the group of this service"
                           : fmt::format("Move the data, or add 'with {};' to this resource in "
                                         "lockstep.conf, and run lockstep apply",
                                         other->second)};
    }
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
        fmt::format("Move the data to {} {}; or list what a failover may leave behind {}",
                    service.mounts.empty() ? "a replicated file system" : service.mounts.front(),
                    service.is_running ? "while the service is stopped, and link their path there"
                                       : "on the Primary, and only then delete the old copy",
                    declaration(service, "local-files"))};
}

finding finding_of_address(const subject& service, const std::string& address) {
    return {finding_kind::no_listener,
            fmt::format("nothing of the service listens at its address {}", address),
            "Let the server listen at all addresses; if it need not listen, list the address " +
                declaration(service, "unchecked-addresses")};
}

} // namespace lockstep::facts
