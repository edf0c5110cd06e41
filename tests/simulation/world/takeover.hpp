// The promise of a distant copy: a takeover gives a state that once existed on the Primary, or the
// status of that node says that it is unusable, for a reason that the run has caused.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "world.hpp"

namespace lockstep::simulation {

// All writes of a run must come from write(), and local nodes must keep their caches in a crash.
class takeover_checker {
public:
    // It takes over world::on_event and world::on_acknowledged.
    takeover_checker(world& in, unsigned distant);

    // Writes one block of 4 KiB, unless an earlier write of it may still be under way.
    void write(unsigned id, volume_number volume, std::uint64_t block);
    // The run does something that may make the copy unusable for this reason, until it is in sync.
    void excuse(state::copy_state reason) { excused_.insert(reason); }
    void forget_excuses() { excused_.clear(); }
    // The checks pause while the administrator edits the disks.
    bool is_paused = false;

    state::copy_state copy() const { return world_.nodes[distant_]->status().copy.state; }
    // Empty if the disks of the node, after the rollback if one is asked for, keep the write order.
    std::string broken_order(unsigned id, bool rolls_back) const;
    // As `lockstep takeover --yes`, on a node that reaches no other. False: it is refused.
    bool take_over(bool is_interrupted_once = false);

private:
    struct issued_write {
        model::write_id id;
        unsigned node;
        std::uint64_t life;
        std::uint64_t issued;
        std::uint64_t acknowledged = UINT64_MAX;
    };

    void check();
    void edit_disks(bool is_cut_off);

    world& world_;
    unsigned distant_;
    std::uint64_t clock_ = 0;
    std::map<std::pair<volume_number, std::uint64_t>, std::vector<issued_write>> blocks_;
    std::set<state::copy_state> excused_;
    // A rollback leaves the part that was added after its point as it is.
    std::map<volume_number, std::uint64_t> restored_sectors_;
    std::uint64_t checked_ = 0; // a digest of what the last check has seen
};

} // namespace lockstep::simulation
