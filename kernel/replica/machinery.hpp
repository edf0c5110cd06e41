// Owns the parts of a resource and connects them; the public interface is `resource`. The control
// planes use all parts. A class of the data path sees only `resource_context` and the parts that
// its constructor takes.
//
// An event comes in through `resource`, is handled to its end without waiting for anything, and
// settle() then runs what it has put off. So no mechanism is ever called in the middle of another
// one's work, except through the calls that it makes itself.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "kernel/replica/access/auto_promote.hpp"
#include "kernel/replica/application/read_path.hpp"
#include "kernel/replica/application/write_path.hpp"
#include "kernel/replica/checkpoints.hpp"
#include "kernel/replica/control_plane.hpp"
#include "kernel/replica/disk/disks.hpp"
#include "kernel/replica/helpers.hpp"
#include "kernel/replica/mesh/facts.hpp"
#include "kernel/replica/peer/peer.hpp"
#include "kernel/replica/ports.hpp"
#include "kernel/replica/resource.hpp"
#include "kernel/replica/resource_context.hpp"
#include "kernel/replica/restart_preparation.hpp"
#include "kernel/replica/resync_order.hpp"
#include "kernel/replica/scrub/runner.hpp"
#include "kernel/replica/suspension.hpp"
#include "kernel/replica/timers.hpp"
#include "kernel/replica/volume.hpp"
#include "kernel/replica/volume_removal.hpp"

namespace lockstep::replica {

struct pair_control;

class machinery final : public resource_context {
public:
    machinery(std::string name, ports& out, memory_pools memory,
              const options::resource_options& given, std::uint32_t read_lease_ms);
    ~machinery();
    machinery(const machinery&) = delete;
    machinery& operator=(const machinery&) = delete;

    // What all volumes share, of this node and of the first peer.
    state::volume_state common_state() const { return {common, peer.common}; }

    // In the order in which they may be constructed: each only stores the reference.
    replica::peer peer; // the first one: a pair has no other
    replica::helpers helpers;
    disk_management disks;
    write_path writes;
    read_path reads;
    metadata_moves moves;
    resync_order order;
    volume_removal removal;
    replica::suspension suspension;
    restart_preparation restart;
    replica::checkpoints checkpoints;
    scrub::runner scrub_runner;
    auto_promote access{*this};

    std::optional<std::uint32_t> node_id;
    bool reports_as_drbd_9 = false; // see mesh/reported_state.hpp
    std::vector<std::unique_ptr<replica::peer>> later_peers;
    // Null in a mesh, once the handlers and stores that the pair began have ended.
    std::unique_ptr<pair_control> pair;
    std::unique_ptr<mesh::resource_facts> mesh; // null in a pair
    // A further Primary of a mesh is a Secondary in `common`: see mesh/forwarding.hpp.
    bool forwards() const { return mesh && mesh->forwarding.is_primary; }
    bool acts_as_primary() const { return common.role == state::role::primary || forwards(); }
    bool is_mixed() const { return mesh && mesh->mixed; }
    // Gives the volume a peer volume for each of them that has none.
    void introduce_peers(volume& target);
    // Each volume, peer and peer volume gets the state of the control plane, if it has none.
    void create_plane_state();

    // Runs what was put off, until nothing is left. Every event ends with it.
    void settle();

    // That demotion does not wait for what is frozen, whenever it comes to that.
    bool demotion_is_forced = false;
    // The role is Secondary already, and the superblocks are being written.
    unsigned unstored_demotions = 0;
    // Commands that ask a Primary to let this node go as Outdated. While there is one, no disk
    // stores that it is current: the Primary may have agreed, and write alone.
    unsigned leaving_outdated = 0;
    // `done` hears true when no request of the application is under way and the peer's disk has
    // them all; false if that takes too long, or can't be while I/O is frozen.
    void wait_idle(std::function<void(bool)> done);

private:
    bool idle() const;
    void answer_idle(bool reached);
    void settle(volume& target);

    std::vector<std::function<void(bool)>> waiting_idle_;
    timer idle_deadline_;
    bool settling_ = false;
};

} // namespace lockstep::replica
