#include <algorithm>

#include "kernel/replica/mesh/common/pass_on.hpp"
#include "kernel/replica/mesh/common/primary_path.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/plane.hpp"

namespace lockstep::replica::mesh {
namespace {

peer_volume* best_source(const volume& device) {
    if (is_primary(device)) {
        return peer_to_read_from(device);
    }
    peer_volume* best = nullptr;
    each_neighbour(device, [&](peer_volume& each, const report& received) {
        if (each.serves_reads && reports_up_to_date(received) && !is_overtaken(device, received) &&
            (best == nullptr || is_ahead(received, *state_of(*best).received))) {
            best = &each;
        }
    });
    return best;
}

struct mesh_reads final : read_rules {
    bool own_disk_has(const app_request& read) const override {
        return own_disk_is_in_sync(*read.target);
    }

    peer_volume* peer_to_read_from(const volume& device) const override {
        return mesh::peer_to_read_from(device);
    }

    void read_begins(app_request& read, bool) const override {
        node_of(*read.target).lease.read_begins(read);
    }
    void read_ended(app_request& read, bool) const override {
        node_of(*read.target).lease.read_ended(read);
    }
    void no_source(app_request& read, bool) const override { retry_read(read); }

    void peer_failed(app_request& read, peer_volume& peer_device) const override {
        drop_member(peer_device.own, bit_of(peer_device));
        ++read.failures;
        retry_read(read);
    }

    secondary_view view(const volume& device) const override {
        const machinery& resource = *device.owner;
        const volume_state& own = state_of(device);
        secondary_view found;
        found.has_writer = knows_primary(resource) || any_report(device, reports_membership) ||
                           std::ranges::any_of(resource.peers, [](const peer* each) {
                               return each->common.peer_role == role::primary;
                           });
        const peer_volume* const best = best_source(device);
        // The disk state may not yet follow from the last report.
        found.is_local = device.has_disk(disk::up_to_date) &&
                         (best == nullptr || !is_ahead(*state_of(*best).received, own));
        if (found.is_local || best != nullptr) {
            found.is_readable = own.has_quorum;
            found.version =
                found.is_local ? version_of(own) : version_of(*state_of(*best).received);
        }
        return found;
    }

    peer_volume* source(const volume& device, const app_request* repeated) const override {
        peer_volume* const best = best_source(device);
        if (repeated == nullptr || best == nullptr) {
            return best;
        }
        peer_volume* next = nullptr;
        each_neighbour(device, [&](peer_volume& each, const report& received) {
            if (each.serves_reads && reports_up_to_date(received) && received.roster == 0 &&
                have_same_content(received, *state_of(*best).received) &&
                repeated->at[each.peer.id].net != net_part::failed) {
                next = &each;
            }
        });
        return next;
    }

    // Only the leader knows which disks have its latest writes.
    bool read_beside_primary(volume& device, io_request& read) const override {
        forwarding_queue& queue = node_of(device).forwarding;
        const bool is_granted = queue.grant_for(device) != nullptr;
        if (is_granted) {
            queue.add(read);
        }
        return is_granted;
    }
};

} // namespace

const read_rules& rules_for_reads = mesh_reads{};

} // namespace lockstep::replica::mesh
