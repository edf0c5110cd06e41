#include "daemon/services/facts/hang_watch.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace lockstep::facts {

constexpr std::chrono::seconds hang_check_interval{10};

// A broken file system is Pacemaker's business, so only a check that waits counts.
hang_watch::watched::watched(qb_loop_t* loop, const std::string& directory)
    : mount{{}, directory, {}, {}},
      check(loop, mount, std::chrono::seconds::max(), [](const std::string&) {}) {}

std::vector<finding> hang_watch::look(const subject& service, storage_map& storages) {
    const auto is_watched = [&](const std::string& directory) {
        const mounts::mount_entry* const mount = storages.mount_on(directory);
        return service.is_pacemakers && service.is_running &&
               std::ranges::count(service.mounts, directory) != 0 && mount != nullptr &&
               !mount->is_read_only;
    };
    std::erase_if(mounts_, [&](const auto& each) { return !is_watched(each.first); });
    std::vector<finding> all;
    const auto now = std::chrono::steady_clock::now();
    for (const std::string& directory : service.mounts) {
        if (!is_watched(directory)) {
            continue;
        }
        watched& its = mounts_.try_emplace(directory, loop_, directory).first->second;
        if (now >= its.due_at) {
            its.due_at = now + hang_check_interval;
            its.check.run();
        }
        if (!its.check.hang().empty()) {
            all.push_back({finding_kind::file_system_hangs,
                           fmt::format("the file system {} does not answer", directory),
                           "If it is frozen, run fsfreeze --unfreeze " + directory});
        }
    }
    return all;
}

} // namespace lockstep::facts
