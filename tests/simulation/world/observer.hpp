// What an outside observer knows, who sees both nodes at once: which of them has every write that
// was acknowledged, and so may be promoted. It is also the record that the fence-peer handlers ask.
#pragma once

#include <array>
#include <map>
#include <set>
#include <string>

#include "pair_world.hpp"
#include "simulation/random/history_settings.hpp"

namespace lockstep::simulation {

class observer {
public:
    observer(pair_world& in, const history_settings& settings) : world_(in), settings_(settings) {}

    // Called at each change of a state.
    void look();
    // The node may be promoted: nothing that was acknowledged is missing there.
    bool has_all(unsigned side) const { return !stale_[side] && !crashed_[side]; }
    // Nor anything of that volume that was flushed on the peer's disk only.
    bool has_all(unsigned side, volume_number volume) const {
        return has_all(side) && !flushed_elsewhere_[side].contains(volume);
    }
    // The same, judged by the content of its disks.
    bool holds_all(unsigned side) const;
    // Of no use before it has been resynced, for a reason that its own states do not tell.
    void now_stale(unsigned side) { stale_[side] = true; }
    // The node loses power; looked at before it does.
    void crashes(unsigned side);
    // Only its engine dies: what its activity log has is marked, and nothing is lost.
    void engine_dies(unsigned side) { fell_[side] = true; }
    // No other engine takes its place, so the peer may be promoted.
    void engine_is_killed(unsigned side);
    // Its disk has failed, or is given up by force whatever it has.
    void now_without_disk(unsigned side);
    // It is Primary in name only: another one was promoted since, and it completes nothing.
    void now_replaced(unsigned side, bool replaced) { world_.is_replaced[side] = replaced; }
    // A handler has told the other node that this one is out.
    void now_fenced(unsigned side) { fenced_[side] = true; }
    bool fenced(unsigned side) const { return fenced_[side]; }
    // By the word of a majority this one is out: whoever is promoted has all, from now on.
    void now_excluded(unsigned side, bool excluded) { excluded_[side] = excluded; }
    // Somebody decided by hand: from here on a Primary may go on alone, and the nodes may meet with
    // histories of their own.
    void overruled() { overruled_ = true; }
    // The next promotion of that node is by force: what it lacks then is given up.
    void now_forced(unsigned side, bool forced) { forced_[side] = forced; }
    bool own_disks_good(unsigned side) const;
    bool was_overruled() const { return overruled_; }
    bool explains_split_brain() const;
    // No error and no command has devalued its disks since the nodes were last in sync.
    bool is_intact(unsigned side) const { return !damaged_[side]; }
    void now_devalued(unsigned side) { damaged_[side] = true; }
    // Its engine died since the two were in sync, and its disk has a base for what is marked there:
    // whether that was written, or asked for by a command, nobody can tell.
    bool left_marks(unsigned side) const;
    // Both were Primary since they last were apart.
    bool were_both_primary() const { return were_both_primary_; }
    // Some of what was acknowledged may be lost, and rightly so (an error of the only good disk).
    void all_is_doubtful();

    bool is_primary(unsigned side) const;
    bool connected(unsigned side) const;
    bool in_sync(unsigned side) const;
    // Reads and writes of this node reach good data of the peer.
    bool reaches_good_peer(unsigned side) const;

    // Both say so: one of them may have left, and gone on, while the other does not know yet.
    bool linked() const { return connected(0) && connected(1); }

    // Every volume's good disk, here or there.
    bool reaches_good_data(unsigned side) const;
    // It has given up a disk, and would work with the peer's, which lacks something.
    bool would_use_old_data(unsigned side) const;

private:
    // As Primary, may it acknowledge something that the peer lacks?
    bool goes_on_alone(unsigned side) const;
    bool demoted_with_more(unsigned side) const;
    bool up_to_date_by_its_word(unsigned side) const;
    bool leans_on_peer(unsigned side) const;
    bool misses_writes(unsigned side) const;
    bool has_own_data(unsigned side) const; // of any volume
    bool stored_as_primary(unsigned side) const;
    void look_for_errors();
    void look_for_lost_flushes();
    void look_at_moving(unsigned side, volume_number number);
    std::uint64_t stored_generation(unsigned side, volume_number number) const;
    bool keeps_for_peer(unsigned side) const;
    void judge_promotion(unsigned side);
    void look_at_crashed_primary(unsigned side);
    void look_at_full_sync(unsigned side);
    bool is_target(unsigned side) const;
    bool has_good_peer(unsigned side, volume_number number) const;
    std::string missing_writes(unsigned side) const;
    node& at(unsigned side) const { return *world_.nodes[side]; }

    pair_world& world_;
    const history_settings& settings_;
    std::array<bool, 2> stale_{};
    // Its cache was lost while the other node had everything; until they are in sync again.
    std::array<bool, 2> crashed_{};
    std::array<bool, 2> crashed_primary_{}; // and nobody was promoted since
    std::array<bool, 2> fell_{};
    // As Secondary it made a generation, because its Primary had no disk.
    std::array<bool, 2> kept_for_peer_{};
    std::array<bool, 2> fenced_{};
    std::array<bool, 2> excluded_{};
    std::array<std::uint64_t, 2> errors_{};
    std::array<instant, 2> unheard_error_until_{};
    std::array<bool, 2> was_primary_{};
    // Volumes whose last flushes only the peer's disk had when this node lost its cache, or the
    // peer its send buffer.
    std::array<std::set<volume_number>, 2> flushed_elsewhere_;
    // Lost its disk: the peer's stored generation at that time.
    std::array<std::map<volume_number, std::uint64_t>, 2> moving_;
    std::array<std::map<volume_number, bool>, 2> flushes_here_; // a Primary with a good disk
    bool overruled_ = false;
    bool lost_only_disk_ = false;
    std::array<bool, 2> damaged_{};
    std::array<bool, 2> has_stayed_{}; // up, attached and not Outdated since both were in sync
    bool were_both_primary_ = false;
    std::array<bool, 2> forced_{};
};

} // namespace lockstep::simulation
