#include "kernel/replica/mesh/drbd9/busy_source.hpp"
#include "kernel/replica/mesh/drbd9/resyncs.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/open_writes.hpp"
#include "kernel/replica/mesh/rules.hpp"
#include "kernel/replica/mesh/standing.hpp"
#include "kernel/replica/mesh/terms.hpp"
#include "kernel/replica/mesh/verifies.hpp"

namespace lockstep::replica::mesh {

namespace {

struct mesh_syncs final : sync_rules {
    void start_source(peer_volume& there) const override {
        set_replication(there, connection::sync_source);
        there.peer.resync.started(there);
        there.run.clears_at_request = state_of(there).indirect.is_running;
    }

    void start_verify(peer_volume& there, const on_outcome& done) const override {
        mesh::start_verify(there, done);
    }

    bool may_request(const peer_volume& there, std::uint64_t sector,
                     std::uint64_t sectors) const override {
        return !is_written_by_third(there) || !has_open_write(there.own, sector, sectors);
    }

    bool accept_request(peer_volume& there) const override {
        return is_sync_source(there.state.connection);
    }

    const options::disk_options& options_for(const peer_volume& there) const override {
        return sync_options(there);
    }

    void marks_cleared(peer_volume& there, std::uint64_t sector) const override {
        restore_marks(there);
        if (is_mixed(there.peer.all)) {
            mixed::marks_cleared(there, sector);
        }
    }

    void all_copied(peer_volume& there) const override { look_again(there.peer.all); }
};

struct mesh_scrubs final : scrub_rules {
    bool may_have_differences(const peer_volume& there) const override {
        return there.has_differences;
    }

    bool should_be_equal(const peer_volume& there) const override {
        const node_mask in_sync = state_of(there.own).roster.in_step;
        return is_equal(there) ||
               ((in_sync & own_bit(there.own)) != 0 && (in_sync & bit_of(there)) != 0);
    }

    bool may_lead(const peer_volume& there) const override {
        const machinery& all = there.peer.all;
        if (follows(there.own)) {
            return node_of(all).leader == &there.peer &&
                   (state_of(there.own).roster.in_step & own_bit(there.own)) != 0;
        }
        return !is_primary(all) && scrub::is_in_sync(there);
    }

    std::optional<scrub::participants> candidates(const volume& target) const override {
        std::uint64_t peers = 0;
        for (const peer_volume* each : target.at) {
            const bool takes_part =
                is_primary(*target.owner)
                    ? (state_of(target).office.roster.in_step & bit_of(*each)) != 0
                    : scrub::is_in_sync(*each);
            peers |= takes_part ? scrub::bit_of(each->peer.id) : 0;
        }
        const volume_facts& own = state_of(target);
        if (!is_primary(*target.owner)) {
            return scrub::participants{.has_own_disk = target.has_disk(disk::up_to_date),
                                       .peers = peers,
                                       .content = own.lineage[0] + own.position};
        }
        if (own.office.service != service::runs) {
            return std::nullopt;
        }
        return scrub::participants{.has_own_disk =
                                       (own.office.roster.in_step & own_bit(target)) != 0,
                                   .peers = peers,
                                   .content = own.office.roster.id};
    }

    peer_volume* find_peer(const volume& target, std::uint32_t node_id) const override {
        const auto found = std::ranges::find_if(target.at, [node_id](const peer_volume* each) {
            return each->peer.node_ids && each->peer.node_ids->peer == node_id;
        });
        return found != target.at.end() ? *found : nullptr;
    }
};

} // namespace

const scrub_rules& rules_for_scrubs() {
    static const mesh_scrubs rules;
    return rules;
}

const sync_rules& rules_for_syncs() {
    static const mesh_syncs rules;
    return rules;
}

} // namespace lockstep::replica::mesh
