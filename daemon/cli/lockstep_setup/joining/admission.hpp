// The inviting node's side of the conversation in daemon/cli/invitation/message.hpp.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "daemon/cli/invitation/listener.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

constexpr std::chrono::seconds invitation_valid_for{3600};
// For one message of a conversation.
constexpr std::chrono::seconds guest_answers_within{120};

struct join_offer {
    std::string node{};
    std::vector<std::string> addresses{};
    // Of `lockstep setup`, by option. Empty: the node joins a cluster that runs.
    std::map<std::string, std::string> answers{};
    bool has_spare_slots = false;
    std::uint64_t cluster = 0; // see recorded_cluster(); 0 also from release 0.4.0

    LOCKSTEP_FIELDS(join_offer, node, addresses, answers, has_spare_slots, cluster)
};

// The random number of the cluster whose record this node has stored; 0 if it has none.
result<std::uint64_t> recorded_cluster();

// Prints the line for that node. Programs find the invitation in a file, until it is withdrawn.
result<> announce_invitation(invitation::listener& door, const std::string& node,
                             std::chrono::seconds valid_for);
void withdraw_invitation(const std::string& node);
// Fails if another command waits for that node. The result keeps others from waiting for it.
result<owned_fd> reserve_invitation(const std::string& node);

// Each of these ends with the guest's consent, or with its reason.
result<> make_offer(invitation::guest& to, join_offer offer);
result<> show_plan(invitation::guest& to, const std::string& text);
result<> grant_files(invitation::guest& to, const std::vector<node_file>& files);

// Runs driver::admit. A later driver has no connection, and gives the node a minute to appear.
struct admit_node {
    static constexpr const char* name = "admit-node";
    std::string node{};

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(admit_node, node)
};

// Until its daemon is a member of the group.
struct await_node {
    static constexpr const char* name = "await-node";
    std::string node{};
    unsigned limit_s = 300;

    result<> run(driver& with) const;
    LOCKSTEP_FIELDS(await_node, node, limit_s)
};

} // namespace lockstep::daemon
