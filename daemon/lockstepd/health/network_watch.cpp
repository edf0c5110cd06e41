#include "daemon/lockstepd/health/network_watch.hpp"

#include <algorithm>

#include "daemon/base/loop/timer.hpp"

namespace lockstep::probes {

void network_watch::set_targets(const addresses& wanted) {
    std::erase_if(paths_, [&](const auto& each) { return !wanted.contains(each.first); });
    for (const auto& [address, node] : wanted) {
        if (!paths_.contains(address)) {
            paths_.emplace(address, path{node, echo_probe(address)});
        }
        paths_.at(address).node = node;
    }
}

void network_watch::tick(arbiter::instant now) {
    for (auto& [address, each] : paths_) {
        each.quality.note(each.probe.collect(), now);
        each.probe.send(each.quality.next_batch());
    }
}

std::vector<supervision::node_fault>
network_watch::warnings(const daemon::node_situation& here) const {
    std::map<arbiter::node_id, supervision::path_quality::grade> worst;
    for (const auto& [address, each] : paths_) {
        worst[each.node] = std::max(worst[each.node], each.quality.current(daemon::boot_time()));
    }
    return supervision::network_warnings(part_, here.self, worst, here.name);
}

} // namespace lockstep::probes
