// Brings this node to the version of the configuration files that the cluster has chosen: fetches
// it, has the files written and reloaded, has the engines adjusted, and renews the changed
// services. Until the reload, this node takes no resource over. Sans I/O.
#pragma once

#include <string>
#include <vector>

#include "daemon/resource/local_resources.hpp"

namespace lockstep::daemon {

// The last version whose files this node has written completely.
struct installed_version {
    std::uint64_t id = 0;     // 0: none
    bool is_adjusted = false; // the engines have its settings too
};

class version_follower {
public:
    version_follower(node_situation& node, local_resources& resources, installed_version found);

    // After any change, and at retry_due().
    void look();
    arbiter::instant retry_due() const { return retry_at_; }
    void received(const apply::message& what);
    // The remedies of the warnings ask for this command, so it clears them.
    void reload(client_number who);

    // The id of the chosen version once it is installed; 0 before that.
    std::uint64_t settled() const { return is_busy_ || node_.is_behind() ? 0 : finished_; }
    std::vector<supervision::fault> faults() const;

private:
    void fetch(std::uint64_t id);
    void install(arbiter::configuration_version chosen);
    void load(arbiter::configuration_version chosen);
    void adjust(std::uint64_t id);
    void give_up(std::uint64_t id, std::string problem);
    void complete(std::uint64_t id, std::function<void()> then);
    void store(const apply::message& what);

    node_situation& node_;
    local_resources& resources_;
    std::uint64_t finished_;   // the id of the version whose installation has ended
    std::uint64_t wanted_ = 0; // the id that this node has asked the others for
    bool is_busy_ = false;
    arbiter::instant retry_at_ = arbiter::never;
    std::string adjust_problem_;
    std::string replaced_edits_;
};

} // namespace lockstep::daemon
