// The words in which the rules of a mixed mesh are written.
#pragma once

#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mixed {

using mesh::any_neighbour;
using mesh::any_volume;
using mesh::bit_of;
using mesh::disk_of;
using mesh::each_neighbour;
using mesh::has_disk;
using mesh::is_blank;
using mesh::is_primary;
using mesh::look_again;
using mesh::node_of;
using mesh::own_bit;
using mesh::report;
using mesh::state_of;
using state::connection;
using state::disk;
using state::kinship;
using state::role;
using state::sync_role;
using wire::command;
using wire::mask_of;
namespace uuid_flag = wire::uuid_flag;

inline resource_facts& facts_of(const machinery& all) {
    return *node_of(all).mixed;
}
inline peer_facts& facts_of(peer& other) {
    return state_of(other).mixed;
}
inline peer_volume_facts& facts_of(peer_volume& there) {
    return state_of(there).mixed;
}
inline const peer_volume_facts& facts_of(const peer_volume& there) {
    return state_of(there).mixed;
}

inline node_mask bit_of(const peer& other) {
    return other.node_ids ? mask_of(other.node_ids->peer) : 0;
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
    return node_of(all).leader != nullptr ? bit_of(*node_of(all).leader) : 0;
}

inline node_mask primaries_there(const peer_volume& there) {
    const peer_volume_facts& known = facts_of(there);
    if ((there.connected() ? there.state.peer_role : known.state->role) == role::primary) {
        return bit_of(there);
    }
    return says(there, uuid_flag::stable) ? 0 : known.uuids->nodes;
}

inline void outdate(volume& target) {
    mesh::set_disk(target, std::min(target.state.disk, disk::outdated));
}

inline void outdate_disks(machinery& all) {
    for (auto& [number, each] : all.volumes) {
        outdate(*each);
    }
}

inline bool is_stored(const machinery& all) {
    return !any_volume(all, [](const volume& each) { return !state_of(each).told_is_current; });
}

// If it has not, all is looked at again then.
inline bool has_come(machinery& all, instant when) {
    if (all.now() < when) {
        node_of(all).alarm.arm_earlier(when);
    }
    return all.now() >= when;
}

} // namespace lockstep::replica::mixed
