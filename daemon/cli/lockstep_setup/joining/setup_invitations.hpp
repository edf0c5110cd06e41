// Lets the other nodes of `lockstep setup` join, while the first one waits for them.
#pragma once

#include <sys/types.h>

#include "daemon/cli/setup/answers.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::daemon {

// A child process listens for as long as this object and its process exist.
class setup_invitations {
public:
    explicit setup_invitations(setup::answers wanted) : wanted_(std::move(wanted)) {}
    setup_invitations(const setup_invitations&) = delete;
    setup_invitations& operator=(const setup_invitations&) = delete;
    ~setup_invitations();

    result<> start();

private:
    setup::answers wanted_;
    pid_t child_ = 0;
};

} // namespace lockstep::daemon
