#include "daemon/services/facts/file_class.hpp"

#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <string_view>

namespace lockstep::facts {

namespace {

constexpr std::array transient_paths = {"/run",       "/var/run", "/var/lock", "/tmp", "/var/tmp",
                                        "/var/cache", "*.pid",    "*.lock",    "*.lck"};
// Some programs write their logs without O_APPEND, and the login records are tables.
constexpr std::array log_names = {"*[._]log", "*/log.*",   "*.log.*",   "*.err",
                                  "*.out",    "*/lastlog", "*/[bw]tmp", "*/faillog"};

// Only a whole path covers what is below it: "*.lock" says nothing about a directory's files.
bool matches(const std::string& path, const char* pattern) {
    const std::string_view text(pattern);
    return text.ends_with('/')
               ? ::fnmatch((std::string(text) + "*").c_str(), (path + "/").c_str(), 0) == 0
               : ::fnmatch(pattern, path.c_str(), text.starts_with('/') ? FNM_LEADING_DIR : 0) == 0;
}

bool matches_any(const std::string& path, std::span<const char* const> patterns) {
    return std::ranges::any_of(patterns, [&](const char* each) { return matches(path, each); });
}

} // namespace

storage location::for_service(const resource_names& own) const {
    return is == storage::replicated && !std::ranges::includes(own, resources)
               ? storage::other_resource
               : is;
}

bool is_declared_local(const std::string& path, std::span<const std::string> local_files) {
    return std::ranges::any_of(
        local_files, [&](const std::string& each) { return matches(path, each.c_str()); });
}

file_class class_of(const file_evidence& file, std::span<const std::string> local_files) {
    if (file.lies_on == storage::replicated || file.lies_on == storage::shared) {
        return file_class::replicated;
    }
    if (file.lies_on == storage::memory || !file.has_content ||
        matches_any(file.path, transient_paths)) {
        return file_class::transient;
    }
    if (file.path.starts_with("/var/log/") &&
        (!file.is_random_access || matches_any(file.path, log_names))) {
        return file_class::log;
    }
    return is_declared_local(file.path, local_files) ? file_class::declared_local
                                                     : file_class::state;
}

} // namespace lockstep::facts
