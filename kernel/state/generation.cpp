#include "kernel/state/generation.hpp"

#include <algorithm>

#include "kernel/base/marker.hpp"

namespace lockstep::state {

namespace {

std::uint64_t marked(std::uint64_t uuid, role own_role) {
    return own_role == role::primary ? (uuid | uuid_primary_bit) : identity(uuid);
}

void push_history(generation& value, std::uint64_t uuid) {
    value.history = {uuid, value.history[0]};
}

// The bitmap identifier, if any, becomes history.
generation retired_bitmap(generation value) {
    if (value.bitmap != 0) {
        push_history(value, value.bitmap);
        value.bitmap = 0;
    }
    return value;
}

void put_hex(char* place, std::uint64_t value) {
    constexpr std::string_view digits = "0123456789ABCDEF";
    for (unsigned at = 0; at < 16; ++at) {
        place[at] = digits[(value >> (60U - 4U * at)) & 0xfU];
    }
}

} // namespace

generation new_current(const generation& own, std::uint64_t random, role own_role) {
    generation next = retired_bitmap(own);
    next.bitmap = own.current;
    next.current = marked(random, own_role);
    return next;
}

generation new_current_by_admin(const generation& own, std::uint64_t random, role own_role,
                                bool skip_initial_sync) {
    generation next = new_current(own, random, own_role);
    if (skip_initial_sync) {
        next.bitmap = 0;
    }
    return next;
}

generation accept_skipped_sync(const generation& own, std::uint64_t peer_current, role own_role) {
    generation next = own;
    next.current = marked(peer_current, own_role);
    next.bitmap = 0;
    return next;
}

generation follow_peer(const generation& own, std::uint64_t peer_current, role own_role) {
    generation next = own;
    push_history(next, own.current);
    next.current = marked(peer_current, own_role);
    return next;
}

bool may_skip_initial_sync(const volume_state& now, const generation& own,
                           std::uint32_t protocol_version, bool peer_offers) {
    return peer_offers && protocol_version >= 90 && now.connection == connection::connected &&
           own.current == uuid_just_created;
}

bool writes_before_sync(const volume_state& now, const generation& own) {
    return now.connection == connection::wf_bitmap_s && now.role == role::primary &&
           own.bitmap == 0;
}

generation ahead_of_peer(const generation& own, std::uint64_t random) {
    generation next = own;
    next.bitmap = random;
    return next;
}

sync_start start_sync_source(const generation& own, std::uint64_t random) {
    const bool has_base = own.bitmap != 0 && own.bitmap != uuid_just_created;
    sync_start start;
    start.sync_uuid = has_base ? own.bitmap + uuid_sync_offset : random;
    start.own = retired_bitmap(own);
    start.own.bitmap = start.sync_uuid;
    return start;
}

generation remembering_target(const generation& before, const generation& started,
                              std::uint64_t target_current, bool target_is_inconsistent) {
    const auto is_target = [target_current](std::uint64_t uuid) {
        return identity(uuid) == identity(target_current);
    };
    const bool is_known = is_target(0) || is_target(uuid_just_created) ||
                          is_target(started.current) ||
                          std::ranges::any_of(started.history, is_target);
    // The usable disk of a stranger may go on by itself: it must not pass for merely older.
    const bool is_older = target_is_inconsistent || is_target(before.history[1]);
    generation next = started;
    if (!is_known && is_older) {
        next.history[1] = target_current;
    }
    return next;
}

generation adopt_sync_uuid(const generation& own, std::uint64_t sync_uuid, role own_role) {
    generation next = own;
    next.current = marked(sync_uuid, own_role);
    next.bitmap = 0;
    return next;
}

generation finish_sync_source(const generation& own) {
    return retired_bitmap(own);
}

bool missed_end_of_sync(const generation& stored, const generation& ended) {
    return stored.bitmap != 0 && stored.bitmap == ended.history[0] &&
           identity(stored.current) == identity(ended.current);
}

generation finish_sync_target(const generation& own, const generation& peer, role own_role) {
    generation next = retired_bitmap(peer);
    push_history(next, own.current);
    next.current = marked(peer.current, own_role);
    return next;
}

generation with_role(const generation& own, role own_role) {
    generation next = own;
    next.current = marked(own.current, own_role);
    return next;
}

bool lost_peer_data(disk before, disk after) {
    const bool had_data = before == disk::inconsistent || before > disk::unknown;
    const bool has_none =
        after < disk::inconsistent || after == disk::unknown || after == disk::outdated;
    if (had_data && has_none) {
        return true;
    }
    // Seen again after an interruption during which I/O was frozen, but without its data: only
    // now is it known that the peer will not get the frozen writes.
    return before == disk::unknown &&
           (after == disk::diskless || after == disk::failed || after == disk::outdated);
}

namespace {

// Of a peer that is not there it is only known what it had: it gets nothing of what is written.
bool peer_has_data(const volume_state& at) {
    return at.connection >= connection::connected && at.peer_disk >= disk::inconsistent &&
           at.peer_disk != disk::unknown;
}

// A node begins to write to our disk, and to no other: a diskless peer that is promoted, comes as
// Primary or takes our disk for good after all, or a disk that is attached under a Primary while
// the peer's is not there.
bool begins_to_write_here_only(const volume_state& before, const volume_state& after) {
    if (after.peer_role == role::primary && after.peer_disk < disk::inconsistent &&
        (before.peer_role != role::primary || before.disk == disk::outdated)) {
        return true;
    }
    const bool attached = before.disk < disk::inconsistent && !peer_has_data(after);
    return attached && (after.role == role::primary || after.peer_role == role::primary);
}

} // namespace

bool diskless_primary_connects(const volume_state& before, const volume_state& after) {
    return before.connection < connection::connected && after.connection >= connection::connected &&
           after.role != role::primary && after.peer_role == role::primary &&
           after.peer_disk < disk::inconsistent;
}

new_generation generation_after(const volume_state& before, const volume_state& after,
                                const generation& own) {
    if (own.bitmap != 0 || after.disk != disk::up_to_date ||
        diskless_primary_connects(before, after)) {
        return new_generation::no;
    }
    const bool somebody_writes = after.role == role::primary || after.peer_role == role::primary;
    const bool loses = somebody_writes && lost_peer_data(before.peer_disk, after.peer_disk);
    // Known to be Inconsistent it stays that when it leaves: it was to be the target of a sync of
    // blocks that had stayed marked, which has no base yet.
    const bool target_leaves =
        after.role == role::primary && before.connection >= connection::connected &&
        after.connection < connection::connected && after.peer_disk == disk::inconsistent;
    // After an error under pass_on the peer gets no more writes. Its disk may fail to store that it
    // is Inconsistent, and would then return as current.
    const bool peer_has_error =
        after.role == role::primary && after.connection == connection::connected &&
        before.peer_disk == disk::up_to_date && after.peer_disk == disk::inconsistent;
    marker("peer-error-under-pass-on", peer_has_error && !loses);
    if (!loses && !target_leaves && !peer_has_error && !begins_to_write_here_only(before, after)) {
        return new_generation::no;
    }
    // Frozen by the loss of the peer the choice is open: it may come back and get the frozen
    // writes. A peer that is there without its disk will not; and if it attached one again, a
    // generation that was not stored would let it pass for current.
    const bool disk_only =
        before.connection >= connection::connected && after.connection >= connection::connected;
    // Suspended is what this node's users write, not what a Primary over there does.
    const bool open = !disk_only && after.peer_role != role::primary &&
                      (after.suspended_user || after.suspended_no_data || after.suspended_fencing);
    return open ? new_generation::when_resumed : new_generation::now;
}

bool diskless_peer_is_promoted(const volume_state& before, const volume_state& after) {
    return before.peer_role == role::secondary && after.peer_role == role::primary &&
           before.peer_disk < disk::inconsistent && after.role != role::primary;
}

bool peer_begins_to_write(const volume_state& now, const generation& own) {
    return own.bitmap == 0 && now.disk == disk::up_to_date && now.peer_role == role::primary &&
           now.peer_disk < disk::inconsistent;
}

bool keeps_marks_of_command(const volume_state& now) {
    const bool peer_writes_here =
        now.peer_role == role::primary && now.peer_disk < disk::inconsistent;
    const bool in_sync = now.connection == connection::connected && now.disk == disk::up_to_date &&
                         now.peer_disk == disk::up_to_date;
    return now.role != role::primary && !peer_writes_here && !in_sync;
}

bool may_be_written_alone(const volume_state& now) {
    const bool is_source =
        now.connection == connection::sync_source || now.connection == connection::paused_sync_s;
    const bool by_us = now.role == role::primary && !now.suspended_fencing;
    const bool by_peer = now.peer_role == role::primary && now.peer_disk < disk::inconsistent;
    return now.disk >= disk::consistent && !is_source && (by_us || by_peer);
}

bool promotion_makes_generation(const volume_state& after, const generation& own, bool forced) {
    const bool alone = after.connection < connection::connected || after.peer_disk <= disk::failed;
    return forced || (alone && own.bitmap == 0);
}

generation_text text(const generation& value) {
    generation_text out;
    out.characters.fill(':');
    const std::array<std::uint64_t, 4> slots = {value.current, value.bitmap, value.history[0],
                                                value.history[1]};
    for (std::size_t slot = 0; slot < slots.size(); ++slot) {
        put_hex(out.characters.data() + slot * 17, slots[slot]);
    }
    return out;
}

} // namespace lockstep::state
