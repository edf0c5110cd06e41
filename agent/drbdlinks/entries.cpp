#include "agent/drbdlinks/entries.hpp"

#include <fcntl.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>

#include <fmt/format.h>

#include "agent/drbdlinks/carry_out.hpp"
#include "agent/drbdlinks/look.hpp"

namespace lockstep::drbdlinks {

std::string hidden_name(const std::string& source, const std::string& purpose, unsigned number) {
    const std::filesystem::path path = source;
    return path.parent_path() / fmt::format(".{}.drbdlinks-{}{}", path.filename().string(), purpose,
                                            number > 1 ? fmt::format("-{}", number) : "");
}

std::string free_hidden_name(const std::string& source, const std::string& purpose) {
    unsigned number = 1;
    while (exists(hidden_name(source, purpose, number))) {
        ++number;
    }
    return hidden_name(source, purpose, number);
}

result<> exchange_entries(const std::string& one, const std::string& other) {
    if (::renameat2(AT_FDCWD, one.c_str(), AT_FDCWD, other.c_str(), RENAME_EXCHANGE) == 0) {
        return {};
    }
    if (errno != EINVAL && errno != ENOSYS) {
        return fail_errno(errno, fmt::format("can't exchange {} and {}", one, other));
    }
    const std::string spare = free_hidden_name(other, "exchange");
    return carry_out_or_undo({{action::rename, other, spare},
                              {action::rename, one, other},
                              {action::rename, spare, one}},
                             [](const step&) {});
}

} // namespace lockstep::drbdlinks
