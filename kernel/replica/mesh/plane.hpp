// The mesh as a control plane. The files beside this one answer the data path's questions.
//
//     common/   the roles, the state and the rules that do not depend on the protocol; see node.hpp
//     native/   the protocol between Lockstep nodes
//     drbd9/    the protocol of the in-kernel DRBD 9, which is frozen
#pragma once

#include "kernel/replica/mesh/common/predicates.hpp"

namespace lockstep::replica::mesh {

class plane final : public node {
public:
    explicit plane(machinery& owner);
    // Takes over the role and the disks. The resource uses this plane by then.
    void replace_pair();
    // The peer has been removed from the configuration.
    void forget(peer_volume& peer_device);

    outcome switch_to_drbd_9() override;
    bool begin_round(bool is_first) override;
    bool end_round() override;
    bool acts_as_primary() const override;
    void describe(resource_status& status) const override;
};

// The mesh as the data path sees it.
extern const write_rules& rules_for_writes;
extern const read_rules& rules_for_reads;
extern const disk_rules& rules_for_disks;
extern const link_rules& rules_for_links;
extern const state_rules& rules_for_states;
extern const sync_rules& rules_for_syncs;
extern const scrub_rules& rules_for_scrubs;
extern const command_rules& rules_for_commands;

} // namespace lockstep::replica::mesh
