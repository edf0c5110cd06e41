#include "kernel/replica/mesh/drbd9/busy_source.hpp"
#include "kernel/replica/mesh/drbd9/resyncs.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/open_writes.hpp"
#include "kernel/replica/mesh/plane.hpp"
#include "kernel/replica/mesh/standing.hpp"
#include "kernel/replica/mesh/terms.hpp"
#include "kernel/replica/mesh/verifies.hpp"

namespace lockstep::replica::mesh {

namespace {

struct mesh_syncs final : sync_rules {
    void start_source(peer_volume& there) const override {
        set_replication(there, connection::sync_source);
        there.peer.resync.started(there);
        there.run.clears_at_request = there.mesh->indirect.is_running;
    }

    void start_verify(peer_volume& there, const on_outcome& done) const override {
        mesh::start_verify(there, done);
    }

    bool may_request(const peer_volume& there, std::uint64_t sector,
                     std::uint64_t sectors) const override {
        return !is_written_by_third(there) || !has_open_write(there.own, sector, sectors);
    }

    bool read_instead(peer_volume& there, const wire::block_ack& ack) const override {
        return there.peer.all.is_mixed() && mixed::read_instead(there, ack);
    }

    bool is_substitute_read(const peer_volume& there, std::uint64_t block_id) const override {
        return there.peer.all.is_mixed() && block_id == mixed::block_id_of_read;
    }

    void substitute_read_written(peer_request& write) const override { mixed::tell_in_sync(write); }

    void marks_cleared(peer_volume& there, std::uint64_t sector) const override {
        restore_marks(there);
        if (there.peer.all.is_mixed()) {
            mixed::marks_cleared(there, sector);
        }
    }

    void all_copied(peer_volume& there) const override { look_again(there.peer.all); }

    bool may_have_differences(const peer_volume& there) const override {
        return there.has_differences;
    }

    bool should_be_equal(const peer_volume& there) const override {
        const node_mask in_sync = there.own.mesh->roster.in_step;
        return is_equal(there) ||
               ((in_sync & own_bit(there.own)) != 0 && (in_sync & bit_of(there)) != 0);
    }

    bool may_lead_scrub(const peer_volume& there) const override {
        const machinery& all = there.peer.all;
        if (follows(there.own)) {
            return all.mesh->leader == &there.peer &&
                   (there.own.mesh->roster.in_step & own_bit(there.own)) != 0;
        }
        return !is_primary(all) && scrub::is_in_sync(there);
    }

    std::optional<scrub::participants> own_part_in_scrub(const volume& target) const override {
        const volume_facts& own = *target.mesh;
        if (!is_primary(*target.owner)) {
            return scrub::participants{.has_own_disk = target.has_disk(disk::up_to_date),
                                       .content = own.lineage[0] + own.position};
        }
        if (own.office.service != service::runs) {
            return std::nullopt;
        }
        return scrub::participants{.has_own_disk =
                                       (own.office.roster.in_step & own_bit(target)) != 0,
                                   .content = own.office.roster.id};
    }

    bool takes_part_in_scrub(const peer_volume& there) const override {
        return is_primary(there.peer.all)
                   ? (there.own.mesh->office.roster.in_step & bit_of(there)) != 0
                   : scrub::is_in_sync(there);
    }

    bool repairs_by_scrub() const override { return false; }
};

} // namespace

const sync_rules& rules_for_syncs() {
    static const mesh_syncs rules;
    return rules;
}

} // namespace lockstep::replica::mesh
