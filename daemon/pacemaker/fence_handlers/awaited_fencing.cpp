#include "daemon/pacemaker/fence_handlers/awaited_fencing.hpp"

#include <fmt/format.h>

namespace lockstep::fence_handlers {

namespace {

constexpr std::chrono::milliseconds look_at_peer_after{500};

// Empty: there are more of them, or none.
std::string other_node(const cib::configuration& cluster, const std::string& host) {
    const auto* const own = cluster.node_of_host(host);
    std::string other;
    for (const cib::cluster_node& each : cluster.nodes) {
        if (&each != own) {
            if (!other.empty()) {
                return {};
            }
            other = each.name;
        }
    }
    return other;
}

} // namespace

int await_fencing(const std::string& host, const std::string& peer, std::chrono::seconds dc_timeout,
                  cluster_ports& cluster) {
    const auto give_up = [&](const std::string& why) {
        cluster.say(true, "nobody is fenced: " + why);
        return static_cast<int>(answer::broken);
    };
    for (;; cluster.wait(look_at_peer_after)) {
        if (cluster.look_at_disks().linked) {
            cluster.say(false, "the peer has reconnected");
            return 0;
        }
        const auto now = cluster.query();
        if (!now && cluster.elapsed() >= dc_timeout) {
            return give_up(now.error().text());
        }
        if (!now) {
            continue;
        }
        const std::string name = peer.empty() ? other_node(*now, host) : peer;
        if (name.empty()) {
            return give_up("the peer's name is unknown");
        }
        switch (condition_of(*now, name, false)) {
        case peer_is::off:
            cluster.say(false, fmt::format("Pacemaker reports that {} is off", name));
            return static_cast<int>(answer::off);
        case peer_is::gone:
            return give_up(fmt::format("Pacemaker is not fencing {}", name));
        case peer_is::online:
            if (cluster.answers(name)) {
                return give_up(fmt::format("{} is in Pacemaker's cluster", name));
            }
            break;
        case peer_is::awaited:
            break;
        }
    }
}

} // namespace lockstep::fence_handlers
