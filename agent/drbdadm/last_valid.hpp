// The last valid configuration of each resource, which the failover path uses while drbd.conf has
// an error or lacks the resource.
//
// A copy is a snapshot of all files. Resources that were valid at the same time share it by hard
// links, so an error in one section keeps only that resource at an older copy. Only root can read
// the copies, because they hold secrets. They lie in /var/lib, which a full /run does not affect.
#pragma once

#include <sys/types.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agent/config/file_snapshot.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::drbdadm {

// Set by a cluster manager: adjust, attach and connect use the copy too, and the resource need not
// be up.
inline constexpr const char* use_last_valid_variable = "LOCKSTEP_USE_LAST_VALID";

// A configuration as the drbdadm of a handler sees it.
struct node_configuration {
    config::document doc;
    config::diagnostics found;

    // Null unless the resource is valid, and has a section for this node.
    config::resource* find(const std::string& name) const;
};

// A file that cannot be read is an error in `found`.
node_configuration read_as_handler(const std::string& file, const std::string& node);

// Whether the resource was started and not taken down. With the in-kernel DRBD that is assumed.
bool may_be_up(const std::string& resource);

// Copies `doc` for its valid resources, if their handlers read this file: they were started from
// it, or it is the default file. Removes the copies of resources that are gone.
result<> save_last_valid(const config::document& doc, bool is_default_file);

class last_valid_copies {
public:
    explicit last_valid_copies(std::string node) : node_(std::move(node)) {}

    static std::vector<std::string> resources();
    static std::optional<config::file_snapshot> snapshot_of(const std::string& resource);

    // Null unless the resource has a copy that was made of `file`. It lives as long as this object.
    config::resource* find(const std::string& resource, const std::string& file);
    // The resource that has "minor-N" in its copy; one that is up, if there are several.
    std::optional<std::string> owner_of(const std::string& minor);

private:
    const node_configuration* load(const std::string& resource);

    std::string node_;
    std::map<ino_t, node_configuration> loaded_;
};

} // namespace lockstep::drbdadm
