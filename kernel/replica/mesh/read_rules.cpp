#include "kernel/replica/mesh/forwarding.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/pass_on.hpp"
#include "kernel/replica/mesh/primary_path.hpp"
#include "kernel/replica/mesh/quorum_lease.hpp"
#include "kernel/replica/mesh/rules.hpp"
#include "kernel/replica/mesh/stream.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

namespace {

struct mesh_reads final : read_rules {
    void read_begins(app_request& read, bool) const override { mesh::read_begins(read); }

    bool own_disk_has(const app_request& read) const override {
        return own_disk_is_in_step(*read.target);
    }

    peer_volume* peer_to_read_from(const volume& target) const override {
        return mesh::peer_to_read_from(target);
    }

    void no_source(app_request& read, bool) const override { retry_read(read); }

    void read_ended(app_request& read, bool) const override { mesh::read_ended(read); }

    void peer_failed(app_request& read, peer_volume& there) const override {
        drop_member(there.own, bit_of(there));
        ++read.failures;
        retry_read(read);
    }
};

struct mesh_secondary final : secondary_rules {
    secondary_view view(const volume& target) const override {
        const machinery& all = *target.owner;
        secondary_view found;
        found.has_writer =
            knows_primary(all) ||
            std::ranges::any_of(
                all.peers,
                [](const peer* each) { return each->common.peer_role == state::role::primary; }) ||
            any_neighbour(target,
                          [](const peer_volume&, const report& said) { return said.roster != 0; });
        const peer_volume* const there = source(target);
        // The disk state may not yet follow from the last report.
        found.is_local = target.has_disk(disk::up_to_date) &&
                         (there == nullptr || !is_ahead(*state_of(*there).heard, state_of(target)));
        if (found.is_local || there != nullptr) {
            found.is_readable = state_of(target).has_quorum;
            found.version =
                found.is_local ? version_of(state_of(target)) : version_of(*state_of(*there).heard);
        }
        return found;
    }

    peer_volume* source(const volume& target, const app_request* repeated) const override {
        return repeated != nullptr ? next_source(*repeated) : source(target);
    }

    static peer_volume* source(const volume& target) {
        if (is_primary(*target.owner)) {
            return mesh::peer_to_read_from(target);
        }
        peer_volume* best = nullptr;
        each_neighbour(target, [&](peer_volume& there, const report& said) {
            if (there.serves_reads && disk_of(said) == disk::up_to_date &&
                !is_overtaken(target, said) &&
                (best == nullptr || is_ahead(said, *state_of(*best).heard))) {
                best = &there;
            }
        });
        return best;
    }

    static peer_volume* next_source(const app_request& read) {
        const peer_volume* const best = source(*read.target);
        peer_volume* next = nullptr;
        each_neighbour(*read.target, [&](peer_volume& there, const report& said) {
            if (best != nullptr && there.serves_reads && disk_of(said) == disk::up_to_date &&
                said.roster == 0 && have_same_content(said, *state_of(*best).heard) &&
                read.at[there.peer.id].net != net_part::failed) {
                next = &there;
            }
        });
        return next;
    }

    // Only the leader knows which disks have its latest writes.
    bool read_beside_primary(volume& target, io_request& read) const override {
        if (has_grant(target)) {
            forward(*target.owner, read);
        }
        return has_grant(target);
    }
};

} // namespace

const read_rules& rules_for_reads() {
    static const mesh_reads rules;
    return rules;
}

const secondary_rules& rules_for_secondary() {
    static const mesh_secondary rules;
    return rules;
}

} // namespace lockstep::replica::mesh
