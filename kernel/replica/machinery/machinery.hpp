// Owns the parts of a resource that all control planes share, and connects them. The control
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

#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/application/read_path.hpp"
#include "kernel/replica/core/application/write_path.hpp"
#include "kernel/replica/core/disk/disks.hpp"
#include "kernel/replica/core/helpers.hpp"
#include "kernel/replica/core/integrity/checkpoints.hpp"
#include "kernel/replica/core/resource_context.hpp"
#include "kernel/replica/core/scrub/runner.hpp"
#include "kernel/replica/machinery/access/auto_promote.hpp"
#include "kernel/replica/machinery/command_rules.hpp"
#include "kernel/replica/machinery/restart_preparation.hpp"
#include "kernel/replica/machinery/resync_order.hpp"
#include "kernel/replica/machinery/suspension.hpp"
#include "kernel/replica/machinery/volume_removal.hpp"

namespace lockstep::replica {

class machinery : public resource_context {
    // There is always one. It is constructed before the other parts, so that its timers run first
    // among those with the same deadline.
    std::vector<std::unique_ptr<replica::peer>> owned_peers_;

public:
    machinery(std::string name, ports& out, memory_pools memory,
              const options::resource_options& given, std::uint32_t lease_ms);
    ~machinery();
    machinery(const machinery&) = delete;
    machinery& operator=(const machinery&) = delete;

    // In the order in which they may be constructed: each only stores the reference.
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
    const std::uint32_t read_lease_ms;
    bool reports_as_drbd_9 = false; // status shows DRBD 9's sequences of states

    bool acts_as_primary() const { return plane->acts_as_primary(); }
    replica::peer& add_peer();
    volume& add_volume(volume_number number, std::uint32_t minor);

    // Runs what was put off, until nothing is left.
    void run_rounds();

    // That demotion does not wait for what is frozen, whenever it comes to that.
    bool demotion_is_forced = false;
    // `done` hears true when no request of the application is under way and the peer's disk has
    // them all; false if that takes too long, or at once if `may_wait` is false.
    void wait_idle(bool may_wait, std::function<void(bool)> done);

private:
    bool idle() const;
    void idle_wait_expired();
    void answer_idle(bool reached);
    void settle(volume& target);

    std::vector<std::function<void(bool)>> waiting_idle_;
    timer idle_deadline_;
};

} // namespace lockstep::replica
