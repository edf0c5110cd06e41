// Says whether a file that a service writes would be missing after a failover. Pure.
//
// No service is known here, only where Linux systems keep logs and run-time files.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>

namespace lockstep::facts {

enum class storage : std::uint8_t {
    replicated, // a DRBD device, or something that is stacked on one
    shared,     // a network file system
    memory,     // tmpfs, and the kernel's own file systems
    local,
    other_resource, // replicated, but it does not follow this service to the next node
};

using resource_names = std::set<std::string>;

struct location {
    storage is = storage::local;
    resource_names resources{};  // those whose devices hold it
    std::string network_mount{}; // "TYPE SOURCE DIRECTORY"

    // For a service whose data may lie on these resources.
    storage for_service(const resource_names& own) const;
};

enum class file_class : std::uint8_t {
    replicated, // the next Primary has it
    transient,  // temporary, empty or deleted
    log,
    declared_local, // by `local-files`
    state,          // a failover would leave it behind
};

struct file_evidence {
    std::string path;
    storage lies_on = storage::local;
    bool has_content = true; // it has a name, and is not empty
    // It is mapped, or open without O_APPEND and not as standard output or error. A program that
    // opens a file so intends to read it again, which is how a journal differs from a log.
    bool is_random_access = false;
    // The path leads this process to the same file. It does not if a mount has covered the file,
    // or if the writer has a mount namespace with another file system there.
    bool is_visible = true;
};

// The patterns are those of fnmatch(3). One that matches a directory covers all that is below it.
bool is_declared_local(const std::string& path, std::span<const std::string> local_files);

file_class class_of(const file_evidence& file, std::span<const std::string> local_files);

} // namespace lockstep::facts
