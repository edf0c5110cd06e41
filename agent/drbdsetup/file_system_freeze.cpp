#include "agent/drbdsetup/file_system_freeze.hpp"

#include <sys/stat.h>

#include <cerrno>
#include <optional>

#include <fmt/format.h>

#include "agent/freeze/freeze.hpp"
#include "agent/freeze/freeze_record.hpp"

namespace lockstep::drbdsetup {

namespace {

// It is reached only if drbdsetup itself hangs.
constexpr std::chrono::minutes frozen_max{5};
constexpr std::chrono::seconds thaw_timeout{3};

std::string path_of(unsigned minor) {
    return fmt::format("/dev/drbd{}", minor);
}

std::optional<dev_t> number_of(unsigned minor) {
    struct stat device = {};
    return ::stat(path_of(minor).c_str(), &device) == 0 && S_ISBLK(device.st_mode)
               ? std::optional(device.st_rdev)
               : std::nullopt;
}

} // namespace

result<owned_fd> freeze_file_system(unsigned minor) {
    const auto device = number_of(minor);
    auto frozen = device ? freeze::begin_freeze({{*device}, frozen_max}) : owned_fd{};
    if (frozen) {
        return frozen;
    }
    // EBUSY: the administrator has frozen it, and will thaw it.
    const int code = frozen.error().code;
    if (code == ENOENT || code == EBUSY || code == EOPNOTSUPP) {
        return owned_fd{};
    }
    return fail_errno(
        code, "cannot freeze the file system on " + path_of(minor), {},
        "I/O is not suspended. To suspend it without a freeze, add --bdev-freeze=no.");
}

void wait_for_thaw(unsigned minor) {
    if (const auto device = number_of(minor)) {
        freeze::freeze_record::lock(*device, thaw_timeout);
    }
}

} // namespace lockstep::drbdsetup
