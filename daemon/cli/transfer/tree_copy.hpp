// Makes one tree of files equal to another, in passes. The source may be in use during all passes
// but the last, which reads only the files that have changed, and writes only their changed blocks.
//
// rsync does not serve here. It would read both copies of each changed file while the service is
// down, and its test of size and time misses writes through a mapping.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "daemon/cli/transfer/block_digests.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::transfer {

// Nothing else may write to the destination while this object exists.
class tree_copy {
public:
    // It gets the number of bytes that were read since its last call. An error ends the pass.
    using progress = std::function<result<>(std::uint64_t bytes)>;

    // `excluded`: paths below the source, such as "/lost+found". They stay as they are in the
    // destination.
    explicit tree_copy(std::set<std::string> excluded = {});

    // It keeps owners, modes, times, extended attributes, holes and hard links, follows no symbolic
    // link, and enters no mount point. It refuses a subvolume. The destination is durable
    // afterwards.
    result<> run_pass(const std::string& from, const std::string& to, const progress& report);

private:
    class pass;

    struct copied_file {
        ino_t source = 0;
        timespec changed{};      // the ctime of the source
        bool is_settled = false; // any later write changes that time
        std::vector<std::uint64_t> digests{};
    };

    std::set<std::string> excluded_;
    block_digests digests_;
    std::unordered_map<ino_t, copied_file> copied_; // by the inode in the destination
};

} // namespace lockstep::transfer
