// The words in which the rules of a mixed mesh are written.
#pragma once

#include "kernel/replica/mesh/common/connections.hpp"
#include "kernel/replica/mesh/common/options.hpp"
#include "kernel/replica/mesh/common/quorum.hpp"
#include "kernel/replica/mesh/common/records.hpp"
#include "kernel/replica/mesh/common/resync_steps.hpp"
#include "kernel/replica/mesh/common/role_changes.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/drbd9/protocol.hpp"

namespace lockstep::replica::mesh::drbd9 {

using state::sync_role;
using wire::command;
namespace uuid_flag = wire::uuid_flag;

inline drbd9_protocol& drbd9_of(const resource_context& all) {
    return static_cast<drbd9_protocol&>(protocol_of(all));
}

inline resource_facts& facts_of(const machinery& all) {
    return drbd9_of(all).facts;
}

inline volume_facts& facts_of(const volume& target) {
    return drbd9_of(target.context).volumes[target];
}

inline peer_facts& facts_of(const peer& other) {
    return drbd9_of(other.context).peers[other];
}

inline peer_volume_facts& facts_of(const peer_volume& there) {
    return drbd9_of(there.peer.context).peer_volumes[there];
}

// The facts are plain structures, so the rules of this protocol announce their changes themselves.
inline void look_again(machinery& all) {
    schedule_of(all).changed();
}

// Consistent is a doubt that passes: peers are neither told of it, nor judged by it.
inline disk worth(disk value) {
    if (value >= disk::consistent) {
        return disk::up_to_date;
    }
    return value >= disk::inconsistent ? value : disk::diskless;
}

inline bool is_good(const volume& target) {
    return target.has_disk(disk::consistent);
}
inline bool is_good(const report& said) {
    return disk_of(said) >= disk::consistent;
}

inline bool is_lockstep(const peer_volume& there) {
    return there.peer.handshake.peer_is_lockstep();
}

inline bool says(const peer_volume& there, std::uint64_t flag) {
    return facts_of(there).uuids && (facts_of(there).uuids->flags & flag) != 0;
}

// It has not crashed since it had its last write, and so has lost no cache.
inline bool has_kept_cache(const peer_volume& there) {
    return says(there, uuid_flag::reconnect) && !says(there, uuid_flag::crashed_primary);
}

// The Primary that this node is, or is connected to.
inline node_mask primaries_here(const machinery& all) {
    if (is_primary(all)) {
        return mask_of(*all.node_id);
    }
    return leader_of(all) != nullptr ? bit_of(*leader_of(all)) : 0;
}

inline node_mask primaries_there(const peer_volume& there) {
    const peer_volume_facts& known = facts_of(there);
    if ((there.connected() ? there.state.peer_role : known.state->role) == role::primary) {
        return bit_of(there);
    }
    return says(there, uuid_flag::stable) ? 0 : known.uuids->nodes;
}

inline void outdate(volume& target) {
    set_disk(target, std::min(target.state.disk, disk::outdated));
}

inline void outdate_disks(machinery& all) {
    for (auto& [number, each] : all.volumes) {
        outdate(*each);
    }
}

inline bool has_come(machinery& all, instant when) {
    return schedule_of(all).has_come(when);
}

} // namespace lockstep::replica::mesh::drbd9
