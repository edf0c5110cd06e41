#include "daemon/lockstepd/health/resource_watches.hpp"

#include <utility>
#include <vector>

namespace lockstep::probes {

resource_watches::resource_watches(qb_loop_t* loop, const daemon::local_resources& resources,
                                   std::string drbdadm, engines::engine_commands& commands,
                                   pacemaker_probe& pacemaker)
    : loop_(loop), resources_(resources), drbdadm_(std::move(drbdadm)), commands_(commands),
      pacemaker_(pacemaker) {}

void resource_watches::ask(arbiter::instant interval) {
    const arbiter::instant now = daemon::boot_time();
    std::vector<decltype(watches_)::value_type*> entries;
    std::vector<supervision::probe_priority> priorities;
    for (auto& each : watches_) {
        entries.push_back(&each);
        priorities.push_back(each.second.priority(now));
    }
    asked_.clear();
    for (const std::size_t index : schedule_.next_round(priorities)) {
        auto& [name, watch] = *entries[index];
        watch.ask(interval);
        asked_.insert(name);
    }
}

resource_watches::findings resource_watches::examine(const context_source& context_of) {
    std::erase_if(watches_,
                  [this](const auto& each) { return !resources_.all().contains(each.first); });
    findings found;
    for (const auto& [name, resource] : resources_.all()) {
        const auto [entry, is_new] = watches_.try_emplace(name, loop_, engine_sockets_, name,
                                                          drbdadm_, commands_, pacemaker_);
        resource_watch& watch = entry->second;
        watch.note_activity(resource->changed_at());
        if (is_new || asked_.contains(name)) {
            watch.examine(*resource, context_of(name));
        }
        found.wants_reload |= watch.take_reload_request();
        found.peers.insert(watch.peer_addresses().begin(), watch.peer_addresses().end());
    }
    return found;
}

// An engine that hangs reports nothing here, but its peers miss its answers to their pings.
void resource_watches::peer_reported(const supervision::node_health& before,
                                     const supervision::node_health& after) {
    const daemon::node_situation& node = resources_.node();
    for (const auto& [name, peers] : after.unconnected) {
        const auto known = before.unconnected.find(name);
        const auto watch = watches_.find(name);
        if (watch != watches_.end() && peers.contains(node.self) &&
            (known == before.unconnected.end() || !known->second.contains(node.self))) {
            watch->second.note_activity(daemon::boot_time());
        }
    }
}

const resource_watch* resource_watches::find(const std::string& resource) const {
    const auto found = watches_.find(resource);
    return found != watches_.end() ? &found->second : nullptr;
}

} // namespace lockstep::probes
