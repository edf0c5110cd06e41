// resync-after: which volumes have to let others sync first. A volume is held back (PausedSyncS or
// PausedSyncT, with the flag `a`) while any volume on its chain of resync-after syncs or is itself
// held back. Minors of this resource are looked at directly. What others do is asked of the host:
// each engine shows the minors that are busy, and the chain goes on there, because a volume that is
// held back is shown as busy too.
//
// The target of a large resync also waits for a turn on its disk, with the same flag. Resyncs that
// run one after the other restore the first replicas sooner, and the last one no later. Only a
// target waits, and only for its own node, so two nodes never wait for each other.
#pragma once

#include <cstdint>
#include <map>

#include "kernel/base/error.hpp"
#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

class resync_order {
public:
    explicit resync_order(machinery& all);

    // Holds back and lets go as things are now; shows the others what this resource does.
    void look();
    // Whether the volume may depend on this minor. Codes: 133 for a cycle.
    result<> check(const volume& target, std::int32_t minor) const;
    // The volume is about to be removed.
    void forget(volume& target);

private:
    struct turn {
        bool is_granted = false;
        std::uint64_t bits_left = 0;
        instant progressed_at = 0;
    };

    bool needs_turn(const peer_volume& there) const;
    bool has_turn(const volume& target);
    void end_turn(const volume& target);
    bool may_sync(const volume& target) const;
    bool depends_on_others() const;
    void show(volume& target);

    machinery& all_;
    timer poll_;
    std::map<volume_number, turn> turns_; // of the volumes that need one
};

} // namespace lockstep::replica
