// Where a pair reads from.
#include <cerrno>

#include "kernel/replica/pair/control.hpp"
#include "kernel/replica/pair/plane.hpp"

namespace lockstep::replica::pair {

using state::disk;

namespace {

struct pair_reads final : read_rules {
    void local_read_begins(app_request& read) const override {
        read.target->owner->pair->reads.read_begins();
    }

    bool own_disk_has(const app_request& read) const override {
        const volume& target = *read.target;
        // One on its way to UpToDate is good where nothing is out of sync. Of any other nobody
        // knows here what it lacks: a Primary that was replaced would read what is old. Nor does a
        // second Primary send what it writes as long as no resync runs, and it may have been
        // demoted since.
        const bool is_resynced =
            peer_to_read_from(target) != nullptr && is_sync_target(target.at_peer.state.connection);
        const bool marks_tell =
            target.state.disk == disk::inconsistent && (is_resynced || target.pair->errors_noted);
        return target.state.disk == disk::up_to_date ||
               (marks_tell && !target.disk->bits.any_in(read.sector, read.sectors()));
    }

    peer_volume* peer_to_read_from(const volume& target) const override {
        const bool is_good = target.owner->peer.link.up && target.at_peer.connected() &&
                             target.at_peer.state.peer_disk == disk::up_to_date;
        return is_good ? target.at.front() : nullptr;
    }

    void no_source(app_request& read) const override {
        read.target->waiting_data.push_back(read);
        read.target->owner->writes.fail_waiting(*read.target, EIO);
    }

    void read_locally(app_request& read) const override {
        read.target->owner->pair->reads.read_ended(read);
    }

    void read_remotely(app_request& read) const override {
        read.target->owner->reads.finish(read, 0);
    }

    void last_source_failed(app_request& read) const override {
        read.target->owner->reads.finish(read, EIO);
    }

    void peer_failed(app_request& read, peer_volume& there) const override {
        read_path& reads = there.peer.all.reads;
        reads.good_here(there.own, read) ? reads.from_disk(read) : reads.finish(read, EIO);
    }
};

struct pair_secondary final : secondary_rules {
    secondary_view view(const volume& target) const override {
        const peer& other = target.owner->peer;
        const bool is_local = target.has_disk(disk::up_to_date);
        const bool peer_is_current = source(target) != nullptr;
        // Two UpToDate disks are equal, and no write passes unnoticed while they stay connected.
        return {.has_writer = other.common.peer_role == state::role::primary,
                .is_readable = is_local || peer_is_current,
                .is_local = is_local,
                .version = peer_is_current ? other.link.serial : 0};
    }

    peer_volume* source(const volume& target) const override {
        return rules_for_reads().peer_to_read_from(target);
    }

    bool read_beside_primary(volume& target, io_request& read) const override {
        const bool is_readable = view(target).is_readable;
        if (is_readable) {
            target.owner->writes.read_directly(target, read);
        }
        return is_readable;
    }
};

} // namespace

const read_rules& rules_for_reads() {
    static const pair_reads rules;
    return rules;
}

const secondary_rules& rules_for_secondary() {
    static const pair_secondary rules;
    return rules;
}

} // namespace lockstep::replica::pair
