#include "daemon/cluster/corosync/settings_watch.hpp"

#include <corosync/cmap.h>
#include <poll.h>

namespace lockstep::corosync {

settings_watch::settings_watch(qb_loop_t* loop, std::function<void()> may_differ)
    : watch_(loop, [this](int events) { ready(events); }),
      connect_timer_(loop, [this] { connect(); }), notify_timer_(loop, std::move(may_differ)) {
    connect_timer_.set({});
}

settings_watch::~settings_watch() {
    disconnect();
}

void settings_watch::connect() {
    if (track()) {
        notify_timer_.set({});
        return;
    }
    disconnect();
    connect_timer_.set(std::chrono::seconds(1));
}

bool settings_watch::track() {
    if (cmap_initialize(&handle_) != CS_OK) {
        handle_ = 0;
        return false;
    }
    const auto changed = [](cmap_handle_t, cmap_track_handle_t, std::int32_t, const char*,
                            cmap_notify_value, cmap_notify_value, void* self) {
        static_cast<settings_watch*>(self)->notify_timer_.set({});
    };
    for (const char* const prefix : {"nodelist.", "quorum.", "runtime.config.totem."}) {
        cmap_track_handle_t tracked = 0;
        if (cmap_track_add(handle_, prefix,
                           CMAP_TRACK_ADD | CMAP_TRACK_DELETE | CMAP_TRACK_MODIFY |
                               CMAP_TRACK_PREFIX,
                           changed, this, &tracked) != CS_OK) {
            return false;
        }
    }
    int descriptor = -1;
    return cmap_fd_get(handle_, &descriptor) == CS_OK && watch_.start(descriptor);
}

void settings_watch::ready(int events) {
    const int code = cmap_dispatch(handle_, CS_DISPATCH_ALL);
    if ((events & (POLLHUP | POLLERR | POLLNVAL)) != 0 ||
        (code != CS_OK && code != CS_ERR_TRY_AGAIN)) {
        notify_timer_.cancel();
        disconnect();
        connect_timer_.set(std::chrono::seconds(1));
    }
}

void settings_watch::disconnect() {
    watch_.stop();
    if (handle_ != 0) {
        cmap_finalize(std::exchange(handle_, 0));
    }
}

} // namespace lockstep::corosync
