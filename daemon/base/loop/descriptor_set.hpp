// Many descriptors that a libqb main loop sees as one. The loop visits each of its own in every
// pass, which costs more than the work once there are hundreds.
#pragma once

#include <functional>
#include <map>

#include "daemon/base/loop/descriptor.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

class descriptor_set {
public:
    explicit descriptor_set(qb_loop_t* loop);

    // Calls `readable` whenever the descriptor can be read or has hung up. It may remove any
    // descriptor. The owner removes the descriptor before it closes it.
    bool add(int descriptor, std::function<void()> readable);
    void remove(int descriptor);

private:
    void dispatch();

    owned_fd epoll_; // made with the first member, so that a failure is tried again
    loop_watch watch_;
    std::map<int, std::function<void()>> members_;
};

} // namespace lockstep::daemon
