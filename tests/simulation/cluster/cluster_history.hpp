// One random history of a cluster: clients, faults and commands drawn from a seed; then all is
// mended, and there has to be a primary again, with everything that was acknowledged. At last some
// nodes go away once more, and the others go on.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "simulation/cluster/cluster_setup.hpp"
#include "simulation/cluster/witness.hpp"
#include "simulation/random/history_settings.hpp"
#include "simulation/random/random_run.hpp"
#include "simulation/random/swarm.hpp"

namespace lockstep::simulation {

class cluster_history {
public:
    explicit cluster_history(const run_options& given);
    run_result run();

private:
    struct drawn_settings {
        history_settings pair;
        cluster_settings all;
        bool edges = false;
        bool dense = false;
        bool swarm = false;
        bool all_faults = false;
        std::string text() const;
    };
    static drawn_settings draw(random_source& random, const run_options& given);

    bool going_on() const { return world_.failure().empty(); }
    void pause(instant most) { world_.run_for(choices_.below(most + 1)); }
    node_id any_node() { return static_cast<node_id>(choices_.between(1, cluster_.size())); }
    node_id any_with_disk() { return static_cast<node_id>(choices_.between(1, 2)); }
    node& engine(node_id id) { return *world_.nodes[id - 1]; }

    void step(unsigned fault_percent, unsigned command_percent);
    void clients();
    void client_step(node_id id);
    void command_step();

    // --- faults (cluster_faults.cpp) ---
    void fault_step();
    void link_fault();
    void group_fault();
    void node_fault();
    void process_fault();
    void standstill();
    void disk_fault();
    void await_edge();
    void strike_at_edges();

    // --- disks that become larger (cluster_growth.cpp) ---
    void grow_devices();
    void resize(node_id id);
    void grow_at_last();

    // --- a majority that is left (cluster_absence.cpp) ---
    std::map<node_id, unsigned> send_some_away();
    node_id who_serves(const std::map<node_id, unsigned>& away);
    bool has_data_without(const std::map<node_id, unsigned>& away);
    void go_on_without_some();

    // --- the end ---
    void come_to_rest();
    void mend_everything();
    bool says(node_id id, std::string_view word);
    std::string what_they_say();
    void settle_split_brain();
    void end_hold();
    bool rests();
    bool stays_at_rest();

    random_source choices_;
    swarm swarm_;
    drawn_settings settings_;
    std::uint64_t world_seed_ = choices_.next();
    pair_world world_;
    cluster cluster_;
    witness witness_;
    faults faults_{world_, choices_, cluster_.machines()};
    run_result result_;
    std::uint64_t hot_sector_ = 0;
};

} // namespace lockstep::simulation
