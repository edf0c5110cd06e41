// What lies at and below a path, without following symbolic links.
#pragma once

#include <cstdint>
#include <string>

namespace lockstep::transfer {

struct file_tree {
    std::uint64_t files = 0; // 0: the path does not exist
    std::uint64_t bytes = 0; // that they occupy
    // Of the names, sizes, owners, modes and times of modification. `cp -a` preserves it.
    std::uint64_t fingerprint = 0;
    std::int64_t last_change_ns = 0; // the newest ctime
};

// A file that vanishes meanwhile is left out.
file_tree measure_tree(const std::string& path);

} // namespace lockstep::transfer
