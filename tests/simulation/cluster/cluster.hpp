// A cluster in virtual time: the engines of a world, and daemons on their nodes and perhaps on
// others. The engines are kernel/replica and the daemons daemon/core; both run from one queue of
// events. The replication links and corosync's network fail independently.
//
// Nodes have corosync's numbers, from 1. The engine of node N is node N - 1 of the world.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "simulation/cluster/daemon_process.hpp"
#include "simulation/world/faults.hpp"
#include "unit/arbiter/group.hpp"

namespace lockstep::simulation {

using arbiter::node_id;
using arbiter::node_set;

struct cluster_settings {
    daemon_settings daemon;
    node_id nodes = 3;
};

class cluster final : public arbiter::test::surroundings {
public:
    // Creates the record, and starts the daemons and the engines that do not run yet.
    cluster(world& of, std::uint64_t seed, const cluster_settings& settings);
    ~cluster() override;

    world& engines;

    // --- nodes ---
    node_id size() const { return settings_.nodes; }
    bool has_engine(node_id id) const { return id <= engines.size(); }
    bool engine_up(node_id id) const { return has_engine(id) && engines.nodes[id - 1]->alive(); }
    // Null: the node only votes.
    node* engine(node_id id) { return has_engine(id) ? engines.nodes[id - 1].get() : nullptr; }
    bool daemon_up(node_id id) { return daemons_.at(id).up(); }
    bool is_primary(node_id id) const;
    bool is_powered(node_id id) const { return machines_.at(id).powered; }
    std::uint64_t power_losses() const { return power_losses_; }
    bool stands_still(node_id id) const { return machines_.at(id).still; }

    void start_engine(node_id id); // and `drbdadm up`
    void start_daemon(node_id id);
    void kill_engine(node_id id);
    // The same, and the next one goes on with its requests, if it can.
    void replace_engine(node_id id);
    void kill_daemon(node_id id, bool with_state = true);
    void hang_daemon(node_id id, bool hangs) {
        daemons_.pause(id, hangs);
        at(id).pause(hangs);
    }
    void hang_system_disk(node_id id, bool hangs) { daemons_.hang_disk(id, hangs); }
    void power_off(node_id id, bool with_state = true);
    void power_on(node_id id); // boots, and all of it starts
    // Starts whatever does not run on the node, and attaches a disk that the engine has lost.
    void mend(node_id id);
    void attach_lost_disk(node_id id);
    faults::machines machines();
    // Nothing happens on the node for so long, its clock apart.
    void stand_still(node_id id, instant time);
    // A majority of the others would still know what was promised.
    bool may_lose_state(node_id id);

    // --- machines that are copied or exchanged ---
    struct machine_image {
        std::optional<arbiter::ledger_state> state;
        disk::image blocks; // with internal metadata
    };
    machine_image image_of(node_id id);
    // The node must be off.
    void restore(node_id id, const machine_image& from);
    // The node must be off. It gets an empty disk, and has no state.
    void replace_machine(node_id id);
    // Without its cable a node reaches neither corosync, nor its peers, nor the quorum device.
    void plug_cable(node_id id, bool is_plugged);

    // --- corosync's network: nodes with the same number hear each other ---
    void split(const std::map<node_id, unsigned>& parts);
    // The quorum device votes for this one of the two nodes at the next split.
    void prefer_at_device(node_id id) { device_votes_for_ = id; }
    void heal() { split({}); }
    // All daemons are in one view, and it decides.
    bool is_whole();

    // --- what people and the cluster want ---
    daemon_process& at(node_id id) { return *processes_.at(id - 1); }
    // The newest committed record that anybody knows of.
    const arbiter::resource_record& record() const { return record_; }
    arbiter::pair_arbiter::reason waits_for(node_id id);

    std::function<void(node_id)> on_waking;
    // Called before a node with a disk loses power, and when one becomes Primary.
    std::function<void(node_id)> on_power_loss;
    // Called after each event.
    std::function<void()> on_event;
    std::string describe();

private:
    struct machine {
        bool powered = true;
        bool still = false;
        bool is_plugged = true;
        std::uint64_t boot = 1;
        unsigned part = 0; // of corosync's network
        instant aware = 0; // when it notices what has become of it; 0: it has
        std::uint64_t device_connection = 1;
    };

    // surroundings
    void command(node_id /*at*/, arbiter::engine_command /*what*/) override {}
    void answer(node_id /*at*/, std::uint64_t /*request*/,
                arbiter::fence_answer /*with*/) override {}
    void keep_dropped(node_id /*at*/, bool /*dropped*/) override {}
    void set_timer(node_id /*at*/, arbiter::instant /*when*/) override {}
    void fence(node_id at, node_id which) override;
    arbiter::instant now() const override { return engines.events.now(); }
    void committed(node_id at, const arbiter::resource_record& record) override;

    void found();
    void connect_soon(node_id id, std::uint64_t incarnation);
    void daemon_ends(node_id id, bool with_state);
    void network_changes(instant noticed_within);
    void notice(node_id id, instant when);
    void tell_of_corosync(node_id id);
    bool has_vote_of_device(node_id id);
    void go_on(node_id id);
    void after_event();
    void work();

    const cluster_settings settings_;
    arbiter::test::group daemons_;
    std::map<node_id, machine> machines_;
    std::vector<std::unique_ptr<daemon_process>> processes_; // from node 1 on
    arbiter::resource_record record_;
    std::uint64_t power_losses_ = 0;
    node_id device_votes_for_ = 0; // 0: for both nodes together
    node_set restored_;
    bool work_due_ = false;
};

} // namespace lockstep::simulation
