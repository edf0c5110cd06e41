// Tells the peers how this node uses its devices under auto-promote, in a pair or a mesh.
//
// Before a promotion, and before the first read on a Secondary, a node asks its peers to check
// their openers. A peer answers after the check, and after the demotion that may follow from it.
// A peer that has answered a promoting node admits no new reader until that promotion has ended.
// An automatic Primary reports when only readers delay its demotion. A first read waits for it
// then.
#pragma once

#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

class use_exchange {
public:
    explicit use_exchange(resource_context& context);

    bool has_peer_with_auto_promote() const;
    bool has_promoting_peer() const;
    // A peer is Primary, and is not about to demote itself.
    bool has_lasting_primary() const;
    // Null: no peer objects to a promotion.
    const peer* reading_peer() const;
    bool may_have_lost_reader();

    void ask();
    // Also true if a peer takes too long.
    bool has_answers();

    // True once for each new query of a peer.
    bool take_queries();
    void send(bool has_checked, bool is_reading, bool is_promoting);

private:
    resource_context& context_;
    timer alarm_;
    timer ping_;
    std::uint64_t query_ = 0;
    instant asked_at_ = 0;
};

} // namespace lockstep::replica
