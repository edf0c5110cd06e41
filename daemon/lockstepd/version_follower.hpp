// Brings this node to the version of the configuration files that the cluster has chosen: fetches
// it, writes the files, reloads, adjusts the engines, and renews the changed services. Until the
// reload, this node takes no resource over. It also reports files that differ from that version.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "daemon/base/loop/background_call.hpp"
#include "daemon/config/installation.hpp"
#include "daemon/lockstepd/apply_helper.hpp"
#include "daemon/lockstepd/group_link.hpp"

namespace lockstep::daemon {

class version_follower {
public:
    version_follower(const node_environment& env, group_link& group);

    // Before the daemon reads its configuration for the first time.
    void begin();
    // After a change in the core, or the arrival of a version.
    void look();
    void received(const apply::message& what);
    // The administrator has reloaded, as the remedies of these warnings ask.
    void clear_warnings() {
        replaced_.clear();
        adjust_problem_.clear();
    }

    std::vector<supervision::fault> faults() const;
    const apply::version_store& store() const { return store_; }

private:
    void tick();
    void store_version(const apply::message& what);
    void installed(arbiter::configuration_version chosen, const result<std::string>& how);
    void adjusted(arbiter::configuration_version chosen, const result<std::string>& how);
    void complete_history();
    void look_for_edits();
    void compare_files();
    apply::root_files roots() const;

    const node_environment& env_;
    const arbiter::ledger& book_;
    group_link& group_;
    const apply::version_store store_;
    apply_helper helper_;
    apply_helper reconnection_;

    std::uint64_t finished_ = 0; // the id of the version whose installation has ended
    std::uint64_t wanted_ = 0;   // the id that this node has asked the others for
    bool is_busy_ = false;
    bool is_pausing_ = false; // after a failure, until the next tick
    std::string problem_;     // why this node is behind
    std::string adjust_problem_;
    std::string replaced_;

    apply::version installed_;
    std::set<std::string> watched_; // the paths that were compared last, and their directories
    std::string stamps_;
    std::vector<std::string> differing_;
    background_call stamping_{env_.loop};
    loop_timer tick_;
};

} // namespace lockstep::daemon
