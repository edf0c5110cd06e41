// Advances, stores and exchanges the counters that reveal a restored disk; the rule is in
// kernel/state/checkpoint.hpp. The control planes act on the result.
#pragma once

#include <functional>
#include <vector>

#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/state/checkpoint.hpp"
#include "kernel/wire/integrity_payloads.hpp"

namespace lockstep::replica {

class checkpoints {
public:
    explicit checkpoints(resource_context& context);

    // The counters, and the log that we hold for the peer, must reach it before the UUIDs of our
    // disk do.
    void introduce(peer_volume& there);
    void received(peer_volume& from, const wire::checkpoint& said);

    // Both nodes get the same results, because a suspect counter and its copy stand still.
    static state::disk_history own_history(const peer_volume& there);
    static state::disk_history peer_history(const peer_volume& there);
    void log_histories(const peer_volume& there) const;
    // Once the metadata are stored, a suspect counter of ours catches up with the peer's copy.
    void note_full_resync(peer_volume& there);

    // A disk was written to, so the counters advance within a second.
    void schedule();
    void stored(volume& target);
    // Advances the counters of this node and its peers. A stalled node delays `done` only briefly.
    void advance_now(std::function<void()> done);

private:
    void note_peer_counter(peer_volume& there);
    void advance(volume& target);
    std::uint64_t next_counter(peer_volume& there);
    void answer_if_advanced();
    void answer();

    resource_context& context_;
    timer tick_;
    timer deadline_;
    std::vector<std::function<void()>> waiting_;
};

} // namespace lockstep::replica
