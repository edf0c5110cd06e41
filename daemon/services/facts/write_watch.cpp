#include "daemon/services/facts/write_watch.hpp"

#include <fcntl.h>
#include <sys/fanotify.h>
#include <sys/stat.h>

#include <array>
#include <utility>

#include <fmt/format.h>

namespace lockstep::facts {

namespace {

constexpr std::size_t muted_files_max = 1024;
constexpr int ancestors_max = 16;
constexpr int batches_max = 64; // then the loop's other work has its turn

} // namespace

std::optional<std::string> path_with_content(int file) {
    std::string path = link_target(fmt::format("/proc/self/fd/{}", file));
    struct stat status {};
    return ::fstat(file, &status) == 0 && status.st_nlink > 0 && status.st_size > 0
               ? std::optional(std::move(path))
               : std::nullopt;
}

write_watch::write_watch(qb_loop_t* loop, on_write written) : written_(std::move(written)) {
    // O_NONBLOCK: the kernel opens the file of each event, and must not wait for a lease.
    const int group = ::fanotify_init(FAN_CLASS_NOTIF | FAN_CLOEXEC | FAN_NONBLOCK,
                                      O_RDONLY | O_NONBLOCK | O_CLOEXEC | O_LARGEFILE);
    if (group >= 0) {
        events_ = std::make_unique<daemon::watched_descriptor>(loop, group, [this] { drain(); });
    }
}

void write_watch::follow(storage_map& storages) {
    const auto before = std::exchange(followed_, {});
    for (const mounts::mount_entry& each : storages.mounts()) {
        // The server of a FUSE file system may hang, and an engine is one.
        if (events_ == nullptr || each.is_read_only || each.type.starts_with("fuse") ||
            storages.of_mount(each).is != storage::local) {
            continue;
        }
        followed_.emplace(each.id, each.device);
        if (!before.contains({each.id, each.device}) && storages.mount_on(each.target) == &each) {
            ::fanotify_mark(events_->descriptor(), FAN_MARK_ADD | FAN_MARK_FILESYSTEM,
                            FAN_MODIFY | FAN_CLOSE_WRITE, AT_FDCWD, each.target.c_str());
        }
    }
}

void write_watch::drain() {
    std::array<fanotify_event_metadata, 64> batch{};
    for (int count = 0; events_ != nullptr && count < batches_max; ++count) {
        ssize_t left = ::read(events_->descriptor(), batch.data(), sizeof batch);
        if (left <= 0) {
            return;
        }
        for (const auto* each = batch.data(); FAN_EVENT_OK(each, left);
             each = FAN_EVENT_NEXT(each, left)) {
            handle(owned_fd(each->fd), each->pid, (each->mask & FAN_MODIFY) != 0);
        }
    }
}

void write_watch::handle(owned_fd file, pid_t pid, bool is_modification) {
    const auto path = path_with_content(file.get());
    if (!path) {
        return;
    }
    // A file that stays open causes one event, not one for each write. Its close is still heard.
    if (is_modification) {
        if (++muted_files_ % muted_files_max == 0) {
            ::fanotify_mark(events_->descriptor(), FAN_MARK_FLUSH, 0, AT_FDCWD, nullptr);
        }
        ::fanotify_mark(events_->descriptor(),
                        FAN_MARK_ADD | FAN_MARK_IGNORED_MASK | FAN_MARK_IGNORED_SURV_MODIFY,
                        FAN_MODIFY, file.get(), nullptr);
    }
    if (class_of({*path}, {}) != file_class::state) {
        return;
    }
    for (int count = 0; pid > 1 && count < ancestors_max; ++count) {
        if (const auto writer = read_process(pid)) {
            written_(*path, *writer, std::move(file));
            return;
        }
        pid = forks_.parent_of(pid).value_or(0);
    }
}

} // namespace lockstep::facts
