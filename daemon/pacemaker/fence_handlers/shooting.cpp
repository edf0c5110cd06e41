#include "daemon/pacemaker/fence_handlers/shooting.hpp"

#include <sstream>

#include <fmt/format.h>

namespace lockstep::fence_handlers {

namespace {

constexpr std::chrono::milliseconds look_at_nodes_after{500};

struct target {
    std::string name; // Pacemaker's
    peer_is now_is = peer_is::awaited;
    bool reboot = true;
    bool has_quorum = false;
};

// What Pacemaker knows of the node when it does nothing about it any more. One that does not answer
// is about to be lost, and until then nobody knows on which side the majority is.
result<target> settled_target(const std::string& host, std::chrono::seconds timeout,
                              cluster_ports& cluster) {
    for (;;) {
        const auto read = cluster.query();
        if (!read) {
            return tl::unexpected(read.error());
        }
        target victim;
        const auto* const node = read->node_of_host(host);
        victim.name = node != nullptr ? node->name : host;
        const auto action = read->properties.find("stonith-action");
        victim.reboot = action == read->properties.end() || action->second == "reboot";
        victim.now_is = condition_of(*read, host, false);
        victim.has_quorum = read->has_quorum && cluster.has_quorum();
        const bool is_open = victim.now_is == peer_is::awaited ||
                             (victim.now_is == peer_is::online && !cluster.answers(victim.name));
        if (!is_open || cluster.elapsed() >= timeout) {
            return victim;
        }
        cluster.wait(look_at_nodes_after);
    }
}

} // namespace

answer shoot_peers(const std::string& peers, std::chrono::seconds timeout, cluster_ports& cluster,
                   fencer_ports& fencer) {
    const auto give_up = [&](const std::string& why) {
        cluster.say(true, "nobody is fenced: " + why);
        return answer::broken;
    };
    if (!cluster.look_at_disks().up_to_date) {
        return give_up("not all disks of this node are UpToDate");
    }
    std::istringstream names(peers);
    std::string host;
    unsigned count = 0;
    for (; names >> host; ++count) {
        const auto victim = settled_target(host, timeout, cluster);
        if (!victim) {
            return give_up(victim.error().text());
        }
        if (!victim->has_quorum) {
            return give_up("this node is without quorum");
        }
        if (victim->now_is == peer_is::off) {
            cluster.say(false, fmt::format("{} is off already", victim->name));
            continue;
        }
        if (const auto done = fencer.turn_off(victim->name, victim->reboot); !done) {
            return give_up(fmt::format("{}: {}", victim->name, done.error().text()));
        }
        cluster.say(false, fmt::format("{} is turned off", victim->name));
    }
    return count != 0 ? answer::off : give_up("DRBD_PEERS names no peer");
}

} // namespace lockstep::fence_handlers
