#include <algorithm>

#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/common/verifies.hpp"
#include "kernel/replica/mesh/plane.hpp"

namespace lockstep::replica::mesh {
namespace {

struct mesh_syncs final : sync_rules {
    const options::disk_options& options_for(const peer_volume& peer_device) const override {
        return sync_options(peer_device);
    }

    void start_source(peer_volume& target) const override {
        set_replication(target, connection::sync_source);
        target.peer.resync.started(target);
        target.run.clears_at_request = state_of(target).is_indirect;
    }

    void start_verify(peer_volume& peer_device, const on_outcome& done) const override {
        mesh::start_verify(peer_device, done);
    }

    bool may_request(const peer_volume& source, std::uint64_t sector,
                     std::uint64_t sectors) const override {
        return !is_written_by_third(source) ||
               !node_of(source).open_writes.overlaps(source.own, sector, sectors);
    }

    // Otherwise the run has ended here, and the target is about to learn that.
    bool accept_request(peer_volume& target) const override {
        return is_sync_source(target.state.connection);
    }

    void marks_cleared(peer_volume& peer_device, std::uint64_t sector) const override {
        node_of(peer_device).open_writes.restore_marks(peer_device);
        protocol_of(peer_device).marks_cleared(peer_device, sector);
    }

    void all_copied(peer_volume& source) const override { schedule_of(source).changed(); }
};

struct mesh_scrubs final : scrub_rules {
    std::optional<scrub::participants> candidates(const volume& device) const override {
        const wire::roster& set = led_set(device).announced();
        std::uint64_t peers = 0;
        for (const peer_volume* each : device.at) {
            if (is_primary(device) ? (set.in_step & bit_of(*each)) != 0
                                   : scrub::is_in_sync(*each)) {
                peers |= scrub::bit_of(each->peer.id);
            }
        }
        if (!is_primary(device)) {
            return scrub::participants{.has_own_disk = device.has_disk(disk::up_to_date),
                                       .peers = peers,
                                       .content =
                                           state_of(device).lineage[0] + state_of(device).position};
        }
        if (service_of(device) != service::runs) {
            return std::nullopt;
        }
        return scrub::participants{.has_own_disk = (set.in_step & own_bit(device)) != 0,
                                   .peers = peers,
                                   .content = set.id};
    }

    bool should_be_equal(const peer_volume& peer_device) const override {
        const node_mask in_sync = state_of(peer_device.own).membership.in_step;
        return is_equal_at_rest(peer_device) ||
               ((in_sync & own_bit(peer_device.own)) != 0 && (in_sync & bit_of(peer_device)) != 0);
    }

    bool may_lead(const peer_volume& peer_device) const override {
        const volume& device = peer_device.own;
        if (is_member(device)) {
            return is_our_leader(peer_device.peer) &&
                   (state_of(device).membership.in_step & own_bit(device)) != 0;
        }
        return !is_primary(device) && scrub::is_in_sync(peer_device);
    }

    peer_volume* find_peer(const volume& device, std::uint32_t node_id) const override {
        const auto found = std::ranges::find_if(device.at, [node_id](const peer_volume* each) {
            return each->peer.node_ids && each->peer.node_ids->peer == node_id;
        });
        return found != device.at.end() ? *found : nullptr;
    }

    bool may_have_differences(const peer_volume& peer_device) const override {
        return peer_device.has_differences;
    }
};

} // namespace

const sync_rules& rules_for_syncs = mesh_syncs{};
const scrub_rules& rules_for_scrubs = mesh_scrubs{};

} // namespace lockstep::replica::mesh
