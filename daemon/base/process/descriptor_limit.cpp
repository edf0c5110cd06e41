#include "daemon/base/process/descriptor_limit.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <cerrno>
#include <optional>

namespace lockstep::daemon {

namespace {

constexpr rlim_t wanted_descriptors = 65536;

std::optional<rlim_t> original_soft_limit;

} // namespace

result<> raise_descriptor_limit() {
    rlimit limit = {};
    if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        original_soft_limit = limit.rlim_cur;
        limit.rlim_cur = std::clamp(wanted_descriptors, limit.rlim_cur, limit.rlim_max);
        if (::setrlimit(RLIMIT_NOFILE, &limit) == 0) {
            return {};
        }
    }
    return fail_errno(errno, "cannot raise the limit of open descriptors");
}

void restore_descriptor_limit() {
    rlimit limit = {};
    if (original_soft_limit && ::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = std::min(limit.rlim_cur, *original_soft_limit);
        ::setrlimit(RLIMIT_NOFILE, &limit);
    }
}

} // namespace lockstep::daemon
