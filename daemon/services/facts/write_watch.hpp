// Hears by fanotify of the writes to this node's local file systems. /proc would not show a file
// that a service opens, writes and closes at once. No writer ever waits for the watch.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "daemon/base/loop/descriptor.hpp"
#include "daemon/services/facts/fork_log.hpp"
#include "daemon/services/facts/process_facts.hpp"

namespace lockstep::facts {

// By a descriptor of this process. None: the file is empty or deleted.
std::optional<std::string> path_with_content(int file);

class write_watch {
public:
    // `writer` is the process, or its nearest ancestor that still exists.
    using on_write = std::function<void(const std::string& path, const process& writer, owned_fd)>;

    // It passes on only the files that may hold state.
    write_watch(qb_loop_t* loop, on_write written);

    // Adds the file systems that were mounted since the last call. Without fanotify, or on a file
    // system that refuses it, there are no events.
    void follow(storage_map& storages);
    // Passes on all that has happened until now.
    void drain();

private:
    void handle(owned_fd file, pid_t pid, bool is_modification);

    const on_write written_;
    const fork_log forks_;
    std::unique_ptr<daemon::watched_descriptor> events_;
    std::set<std::pair<mounts::mount_id, dev_t>> followed_;
    std::size_t muted_files_ = 0;
};

} // namespace lockstep::facts
