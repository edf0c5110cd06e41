// Finds the files that `lockstep apply` covers on this node: drbd.conf with its includes and
// templates, lockstep.conf, and the drbdlinks files that it names.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "daemon/config/version.hpp"

namespace lockstep::apply {

struct root_files {
    std::string drbd = "/etc/drbd.conf";
    std::string settings = "/etc/lockstep.conf";
};

// None: there is no such file.
result<std::optional<stored_file>> read_stored_file(const std::string& path);

// A file with errors is collected too, but those that it would name may be missing. A drbdlinks
// file on a replicated file system is left out.
result<file_set> collect(const root_files& roots);
// The same, as if lockstep.conf had this text.
result<file_set> collect_with_settings(const root_files& roots, const std::string& text);
std::vector<std::string> links_files(const std::string& settings_file);

// The paths whose content differs, or that only one of the sets has.
std::vector<std::string> differing_paths(const file_set& one, const file_set& other);

// Where a write to that path belongs, if it is a symbolic link or lies behind one.
std::string resolved(const std::string& path);

} // namespace lockstep::apply
