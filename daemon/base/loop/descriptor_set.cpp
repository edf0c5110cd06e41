#include "daemon/base/loop/descriptor_set.hpp"

#include <sys/epoll.h>

#include <array>
#include <utility>

namespace lockstep::daemon {

descriptor_set::descriptor_set(qb_loop_t* loop) : watch_(loop, [this](int) { dispatch(); }) {}

bool descriptor_set::add(int descriptor, std::function<void()> readable) {
    if (!epoll_.valid()) {
        owned_fd made(::epoll_create1(EPOLL_CLOEXEC));
        if (!made.valid() || !watch_.start(made.get())) {
            return false;
        }
        epoll_ = std::move(made);
    }
    epoll_event wanted = {EPOLLIN, {.fd = descriptor}};
    if (::epoll_ctl(epoll_.get(), EPOLL_CTL_ADD, descriptor, &wanted) != 0) {
        return false;
    }
    members_[descriptor] = std::move(readable);
    return true;
}

void descriptor_set::remove(int descriptor) {
    if (members_.erase(descriptor) != 0) {
        ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, descriptor, nullptr);
    }
}

void descriptor_set::dispatch() {
    std::array<epoll_event, 64> ready;
    const int count = ::epoll_wait(epoll_.get(), ready.data(), ready.size(), 0);
    for (int at = 0; at < count; ++at) {
        if (const auto found = members_.find(ready[at].data.fd); found != members_.end()) {
            const auto call = found->second; // a copy, because it may remove itself
            call();
        }
    }
}

} // namespace lockstep::daemon
