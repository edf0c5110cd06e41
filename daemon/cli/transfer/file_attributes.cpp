#include "daemon/cli/transfer/file_attributes.hpp"

#include <linux/limits.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <set>
#include <string>

namespace lockstep::transfer {

static std::set<std::string> attribute_names(int file) {
    static std::array<char, XATTR_LIST_MAX> list;
    std::set<std::string> names;
    const ssize_t bytes = ::flistxattr(file, list.data(), list.size());
    for (ssize_t at = 0; at < bytes;) {
        at += std::ssize(*names.emplace(list.data() + at).first) + 1;
    }
    return names;
}

// A new file may have inherited an ACL that its source lacks. A security module keeps its label.
static bool copy_extended_attributes(int from, int to) {
    static std::array<char, XATTR_SIZE_MAX> value;
    const std::set<std::string> names = attribute_names(from);
    for (const std::string& each : attribute_names(to)) {
        if (!names.contains(each) && ::fremovexattr(to, each.c_str()) != 0 &&
            !each.starts_with("security.")) {
            return false;
        }
    }
    for (const std::string& each : names) {
        const ssize_t bytes = ::fgetxattr(from, each.c_str(), value.data(), value.size());
        if (bytes < 0 ? errno != ENODATA
                      : ::fsetxattr(to, each.c_str(), value.data(), static_cast<std::size_t>(bytes),
                                    0) != 0) {
            return false;
        }
    }
    return true;
}

// A change of the owner clears the set-id bits and the capabilities, so it comes first.
bool copy_attributes(int from, const struct stat& of_source, int to) {
    const std::array<timespec, 2> times = {of_source.st_atim, of_source.st_mtim};
    return ::fchown(to, of_source.st_uid, of_source.st_gid) == 0 &&
           copy_extended_attributes(from, to) && ::fchmod(to, of_source.st_mode & 07777U) == 0 &&
           ::futimens(to, times.data()) == 0;
}

} // namespace lockstep::transfer
