// The last consistent state of a sync target. The host saves each block before it is overwritten,
// so that `drbdmeta roll-back` can restore that state if the source is lost for good.
//
// The invariant: while the checkpoint block on disk has a rollback id, the file of that id has
// every block that was overwritten since. A point lasts through interrupted resyncs and restarts,
// until all volumes are consistent again, because only their common state is of use.
#pragma once

#include <cstdint>

#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

class rollback_point {
public:
    explicit rollback_point(volume& own) : own_(own) {}

    // The metadata have been read, and no data are written yet.
    void disk_attaches();
    // This peer is about to become the sync source.
    void resync_prepared(const peer_volume& source);
    // Warns if the marked blocks exceed the limit of the file.
    void resync_started(const peer_volume& source) const;
    // The host cannot save a block, or the option was turned off.
    void give_up();
    // Ends a point that is no longer needed. It is called at the end of each event.
    void settle();

private:
    enum class state : std::uint8_t { none, saving, ending };

    void end();

    volume& own_;
    state state_ = state::none;
    std::uint64_t blocks_max_ = 0;
};

} // namespace lockstep::replica
