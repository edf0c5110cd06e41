// One random history of a pair: clients, faults, commands and handlers' answers drawn from a seed;
// then peace, and the question whether everything that was promised still holds.
#pragma once

#include <array>
#include <functional>
#include <optional>
#include <string>

#include "history_settings.hpp"
#include "random_run.hpp"
#include "simulation/world/checks.hpp"
#include "simulation/world/error_checker.hpp"
#include "simulation/world/faults.hpp"
#include "simulation/world/observer.hpp"
#include "simulation/world/pair_world.hpp"
#include "swarm.hpp"

namespace lockstep::simulation {

class history {
public:
    explicit history(const run_options& given);
    run_result run();

private:
    node& at(unsigned side) { return *world_.nodes[side]; }
    bool up(unsigned side) { return at(side).alive(); }
    unsigned any_side() { return static_cast<unsigned>(choices_.below(2)); }
    volume_number any_volume() {
        return static_cast<volume_number>(choices_.below(settings_.node.volumes));
    }
    instant any_latency();
    void ask(unsigned side, const std::function<void(replica::on_outcome)>& command);
    void pause(instant most) { world_.run_for(choices_.below(most + 1)); }
    bool going_on() const { return world_.failure().empty(); }

    // --- clients ---
    void await_answer();
    void await_edge();
    void strike_at_edges();
    // Of one round: how many steps, and how many of a hundred are what.
    struct mix {
        std::uint64_t steps = 0;
        unsigned faults = 0;
        unsigned commands = 0;
        unsigned growths = 4;
        unsigned long_pauses = 10; // of all pauses
        unsigned at_answer = 0;    // of the faults: the moment that a client has its answer
    };
    mix draw_mix();
    void step(const mix& shares);
    void client_step(unsigned side);
    // Many small writes to as many places, more than the activity log has room for.
    void burst(unsigned side);
    void promote_someone();
    void promote(unsigned side);

    // --- nodes ---
    void start_node(unsigned side);
    void attach(unsigned side, volume_number volume);
    void connect(unsigned side, bool discard_my_data = false);
    void crash_node(unsigned side, bool noticed);
    void restart_node(unsigned side);
    void kill_engine(unsigned side);
    void replace_engine(unsigned side);

    // --- faults (history_faults.cpp) ---
    void fault_step();
    void network_fault();
    void crash_fault();
    void disk_fault();
    void fail_disk(unsigned side);
    void hang_disk(unsigned side);
    bool is_blank(unsigned side, volume_number volume);
    void mend_disks(unsigned side);
    // Short courses of events in which a missing rule shows.
    void story();
    void kill_in_resync();
    void demote_and_kill();
    void write_alone_and_kill();
    void forget_and_kill();
    void lose_disk_and_kill();
    void lie_and_kill();
    void verify_all(unsigned side);

    // --- a Primary that lives and is replaced (history_takeover.cpp) ---
    void replace_primary();
    void stop_for_a_while(unsigned side);
    void use(unsigned side, std::uint64_t requests);
    bool take_over(unsigned side);
    void demote_replaced(unsigned side);

    // --- commands (history_commands.cpp) ---
    void command_step();
    void begin_from_scratch();
    void type_commands();
    void type_one(unsigned side);
    void invalidate(unsigned side, volume_number volume);
    void invalidate_remote(unsigned side, volume_number volume);
    void administrate(unsigned side);
    void outdate(unsigned side, volume_number volume);
    void force(unsigned side);
    void grow(unsigned side);
    void grow_devices();
    replica::resize_arguments configured_size(volume_number volume);
    void resize_as_configured(unsigned side);

    // --- the fence-peer handler (history_fencing.cpp) ---
    bool helper_called(unsigned side, const replica::helper_call& call);
    void fence_peer(unsigned side, std::uint64_t incarnation, std::uint64_t id);
    int fence_absent_peer(unsigned side);
    void outdate_peer(unsigned side, std::uint64_t incarnation, std::uint64_t id);
    void check_not_alone_unfenced();

    // --- peace (history_peace.cpp) ---
    void finish();
    void make_peace();
    void wake_up();
    void help(unsigned side);
    void settle_split_brain();
    void check_reconnect_is_needed();
    bool holds_all_of_common_volumes(unsigned side);
    unsigned better_side();
    bool are_unrelated(volume_number volume);
    void create_anew(unsigned side, volume_number volume);
    void choose_good_data();
    void give_up_refused_disk();
    void resync_what_stayed_marked();
    void demote_who_refuses();
    void grow_at_last();
    bool settled();

    random_source choices_;
    swarm swarm_;
    history_settings settings_;
    pair_world world_;
    run_options given_;
    bool flushes_next_ = false; // for --commits
    observer seen_;
    std::optional<error_checker> errors_;
    faults faults_{world_,
                   choices_,
                   {.power_off = [this](unsigned id) { crash_node(id, choices_.percent(50)); },
                    .power_on = [this](unsigned id) { restart_node(id); },
                    .kill_engine = [this](unsigned id) { kill_engine(id); }}};
    run_result result_;
    std::uint64_t hot_sector_ = 0;
    std::optional<unsigned> promoting_;
    bool replacing_ = false;           // meanwhile no handler is broken
    std::optional<unsigned> replaced_; // Primary in name only
    bool peace_ = false;
};

} // namespace lockstep::simulation
