// Where a pair reads from.
#include <cerrno>

#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica::pair {

namespace {

struct pair_reads final : read_rules {
    void read_begins(app_request& read, bool is_local) const override {
        if (is_local) {
            pair_of(*read.target->owner).reads.read_begins();
        }
    }

    bool own_disk_has(const app_request& read) const override {
        const volume& target = *read.target;
        // One on its way to UpToDate is good where nothing is out of sync. Of any other nobody
        // knows here what it lacks: a Primary that was replaced would read what is old. Nor does a
        // second Primary send what it writes as long as no resync runs, and it may have been
        // demoted since.
        const bool is_resynced = peer_to_read_from(target) != nullptr &&
                                 is_sync_target(at_peer(target).state.connection);
        const bool marks_tell =
            target.state.disk == disk::inconsistent && (is_resynced || notes(target).errors_noted);
        return target.state.disk == disk::up_to_date ||
               (marks_tell && !target.disk->bits.any_in(read.sector, read.sectors()));
    }

    peer_volume* peer_to_read_from(const volume& target) const override {
        const bool is_good = peer_of(*target.owner).link.up && at_peer(target).connected() &&
                             at_peer(target).state.peer_disk == disk::up_to_date;
        return is_good ? target.at.front() : nullptr;
    }

    void no_source(app_request& read, bool own_disk_has_failed) const override {
        if (own_disk_has_failed) {
            read.target->owner->reads.finish(read, EIO);
            return;
        }
        read.target->waiting_data.push_back(read);
        read.target->owner->writes.fail_waiting(*read.target, EIO);
    }

    void read_ended(app_request& read, bool was_local) const override {
        machinery& all = *read.target->owner;
        was_local ? pair_of(all).reads.read_ended(read) : all.reads.finish(read, 0);
    }

    void peer_failed(app_request& read, peer_volume& there) const override {
        read_path& reads = there.peer.all.reads;
        if (reads.good_here(there.own, read)) {
            read_begins(read, true);
            reads.from_disk(read);
        } else {
            reads.finish(read, EIO);
        }
    }

    // The answer to a generation_probe confirms that the generation is stored.
    bool may_serve(const peer_request& read) const override {
        if (read.block_id != generation_probe::block_id) {
            return true;
        }
        volume& target = read.target->own;
        if (notes(target).generation_stores == 0 && target.disk->superblock_dirty()) {
            pair_of(*target.owner).generations.store(target);
        }
        return notes(target).generation_stores == 0;
    }

    secondary_view view(const volume& target) const override {
        const peer& other = peer_of(*target.owner);
        const bool is_local = target.has_disk(disk::up_to_date);
        const bool peer_is_current = source(target, nullptr) != nullptr;
        // Two UpToDate disks are equal, and no write passes unnoticed while they stay connected.
        return {.has_writer = other.common.peer_role == role::primary,
                .is_readable = is_local || peer_is_current,
                .is_local = is_local,
                .version = peer_is_current ? other.link.serial : 0};
    }

    peer_volume* source(const volume& target, const app_request* repeated) const override {
        return repeated == nullptr ? peer_to_read_from(target) : nullptr;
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

const read_rules& rules_for_reads = pair_reads{};

} // namespace lockstep::replica::pair
