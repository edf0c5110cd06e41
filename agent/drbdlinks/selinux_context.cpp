#include "agent/drbdlinks/selinux_context.hpp"

#include <sys/xattr.h>

#include <array>
#include <cerrno>

#include <fmt/format.h>

namespace lockstep::drbdlinks {

namespace {

constexpr const char* attribute = "security.selinux";
constexpr std::size_t context_bytes_max = 4096;

} // namespace

std::optional<std::string> selinux_context(const std::string& path) {
    std::array<char, context_bytes_max> text = {};
    const ssize_t length = ::lgetxattr(path.c_str(), attribute, text.data(), text.size());
    if (length <= 0) {
        return std::nullopt;
    }
    return std::string(text.data(), static_cast<std::size_t>(length));
}

result<> copy_selinux_context(const std::string& from, const std::string& to) {
    const auto context = selinux_context(from);
    if (!context) {
        return {};
    }
    if (::lsetxattr(to.c_str(), attribute, context->data(), context->size(), 0) != 0) {
        return fail_errno(errno, fmt::format("can't give {} the SELinux context of {}", to, from),
                          {}, "selinux(0) in the configuration turns this off");
    }
    return {};
}

} // namespace lockstep::drbdlinks
