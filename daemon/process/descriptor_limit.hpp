// The limit of open descriptors. A failover takes about eight for each resource, so the daemon
// needs more than the usual 1024. Its children keep the original limit, because a program that uses
// select(2) fails with higher descriptors.
#pragma once

#include <sys/resource.h>

#include <optional>

#include "kernel/base/error.hpp"

namespace lockstep::daemon {

// Up to the hard limit.
result<> raise_descriptor_limit();

// Programs that are started during its lifetime inherit the limit from before the raise.
class original_descriptor_limit {
public:
    original_descriptor_limit();
    ~original_descriptor_limit();
    original_descriptor_limit(const original_descriptor_limit&) = delete;
    original_descriptor_limit& operator=(const original_descriptor_limit&) = delete;

private:
    std::optional<rlimit> raised_;
};

} // namespace lockstep::daemon
