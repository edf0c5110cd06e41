// The size of a volume: what both nodes can carry, and how it changes.
//
//     resize, SIZES -> our devices measured -> [nothing in flight, metadata moved]
//                   -> agreed -> [bitmap of that size, then the superblock, stored] -> told on
//
// What stands in brackets happens only if the place of the metadata or the size changes, with
// everything held (metadata_move.hpp). The new size is announced when it is stored: what is written
// there must be found again.
#pragma once

#include <cstdint>

#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/state/size_agreement.hpp"
#include "kernel/state/types.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class size_changes {
public:
    explicit size_changes(machinery& all) : all_(all) {}

    // SIZES with that current size (0: please answer).
    void send(peer_volume& target, std::uint64_t current_sectors, std::uint16_t flags);
    void received(peer_volume& target, const wire::sizes& sizes);
    // Frozen, we have called our disk no larger than the device. The peer would refuse a disk of
    // its own that has grown already.
    void thawed(peer_volume& target);
    // A Primary without a disk has taken the size of a peer whose data it does not take: its device
    // is as large as it was.
    void peer_is_refused(volume& target);
    // The device may become larger than it is when the peer has said what its disk can carry.
    bool may_grow(const peer_volume& target) const;
    // The part that was added is synced from the Primary (or the node that resolves conflicts).
    void resync_new_part(peer_volume& target);
    // The same if the device has grown while a disk was Negotiating, and that is over.
    void resync_after_negotiation(peer_volume& target, const state::volume_state& now);
    void resize(volume& target, const disk_properties& properties,
                const resize_arguments& arguments, on_outcome done);

private:
    void resync_what_is_behind(peer_volume& target);

    void agree_with_peer(peer_volume& target, const wire::sizes& sizes, bool grown_backing);
    void answer_peer(peer_volume& target, const state::sizes_decision& decision, bool no_resync);
    void resize_now(volume& target, const disk_properties& properties,
                    const resize_arguments& arguments, on_outcome done);
    void resize_held(volume& target, const resize_arguments& arguments, on_outcome done);
    void tell_peer(peer_volume& target, const resize_arguments& arguments, bool grew);

    machinery& all_;
};

} // namespace lockstep::replica
