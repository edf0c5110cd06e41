// The turns of the resyncs that write to one disk, over all engines of this node.
//
// A turn is a lock on a range of one file. The range names the disk, one of its few places, and the
// next seconds, and its holder extends it again and again. So an engine that hangs loses its turn,
// like one that has ended.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "kernel/base/owned_fd.hpp"
#include "kernel/host/event_loop.hpp"
#include "kernel/replica/api/ports.hpp"

namespace lockstep::host {

// The same text for all partitions, logical volumes and files on one disk.
std::string physical_disk_of(const std::string& path);

class resync_turns {
public:
    static constexpr unsigned places = 3;

    // directory: that of the claims.
    explicit resync_turns(const std::string& directory) : path_(directory + "/resync.turns") {}

    // Takes or extends the turn. `disk` is called once, until end(). True also if the file can't be
    // used, because a resync must not fail for that.
    bool take(replica::volume_number volume, const std::function<std::string()>& disk, bool is_long,
              instant now);
    void end(replica::volume_number volume) { turns_.erase(volume); }

private:
    struct turn {
        owned_fd file; // its own, because locks through one descriptor do not exclude each other
        std::uint64_t disk_hash = 0;
        unsigned place = 0; // the last one that it had
    };

    std::string path_;
    std::map<replica::volume_number, turn> turns_;
};

} // namespace lockstep::host
