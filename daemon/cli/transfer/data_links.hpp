// Which paths drbdlinks must replace, so that all files of a service lie on the replicated file
// system. These functions change nothing.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::transfer {

// Also true of the directory itself. It compares only the names.
bool is_within(const std::string& path, const std::string& directory);
// Also if the path and a link name one place through different parents.
bool is_within_any(const std::string& path, std::span<const std::string> links);

// While a link is up, the node's own files have the suffix of drbdlinks.
std::string original_of(const std::string& link);

// Where `drbdlinks hide_local_files` has put the node's own files.
std::string stale_copy_of(const std::string& link);

// Whether the link should be a bind mount, which backup programs follow as they follow no symbolic
// link. That suits directories and disk images, but no file that is edited by a rename.
bool suits_bind_mount(const std::string& link);

// The fewest links that bring `paths` below `mount_directory`. A copy
// keeps symbolic links, so the target of each one on the way to a path needs a link too.
std::vector<std::string> links_for(std::span<const std::string> paths,
                                   const std::string& mount_directory);

// Refuses what no node can do without, and names that drbdlinks.conf cannot hold.
result<> check_name(const std::string& link, const std::string& mount_directory);
// Refuses a mount point of this node, and a directory that contains one.
result<> check_mounts(const std::string& link);

} // namespace lockstep::transfer
