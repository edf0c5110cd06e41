// Probes the parts of one resource on this node, and applies the remedies that its supervisor
// decides.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "daemon/lockstepd/engines/engine_commands.hpp"
#include "daemon/lockstepd/health/engine_probe.hpp"
#include "daemon/lockstepd/health/network_watch.hpp"
#include "daemon/lockstepd/health/pacemaker_probe.hpp"
#include "daemon/resource/local_resource.hpp"
#include "daemon/services/steps/program_slot.hpp"
#include "daemon/supervision/probe_schedule.hpp"

namespace lockstep::probes {

// From "ipv4:10.0.0.1:7789" or "ipv6:[fd00::1]:7789".
std::string host_of(const std::string& address);

class resource_watch {
public:
    resource_watch(qb_loop_t* loop, daemon::descriptor_set& sockets, const std::string& resource,
                   std::string drbdadm, engines::engine_commands& commands,
                   pacemaker_probe& pacemaker);

    void ask(arbiter::instant interval) { engine_.ask(interval); }
    void note_activity(arbiter::instant when) { active_at_ = std::max(active_at_, when); }
    supervision::probe_priority priority(arbiter::instant now) const;
    // `context` brings what the resource does not know.
    void examine(const daemon::local_resource& resource, supervision::engine_context context);

    const supervision::engine_sample& sample() const { return engine_.sample(); }
    const supervision::diagnosis& found() const { return found_; }
    const network_watch::addresses& peer_addresses() const { return peer_addresses_; }
    const std::vector<status::distant_copy>& distant_copies() const { return distant_copies_; }
    // True once after the engine's hosts or guarantees have come to differ from the daemon's.
    bool take_reload_request() { return std::exchange(wants_reload_, false); }

private:
    std::string remedy_until(arbiter::instant attempt);
    void examine_steps(const daemon::local_resource& resource);
    void examine_interfaces(const daemon::local_resource& resource);
    void examine_settings(const daemon::local_resource& resource);
    void note_distant_copies(const daemon::resource_terms& terms);
    void note_peer_addresses(const arbiter::resource_settings& hosts);
    void apply(const supervision::remedy& what);
    void attach_when_readable(const control::volume_snapshot& volume);

    const std::string resource_;
    const std::string drbdadm_;
    engines::engine_commands& commands_;
    pacemaker_probe& pacemaker_;
    engine_probe engine_;
    supervision::engine_supervisor supervisor_;
    supervision::diagnosis found_;
    network_watch::addresses peer_addresses_; // the last known ones
    std::vector<status::distant_copy> distant_copies_;
    services::program_slot attach_;
    bool is_attaching_ = false;
    arbiter::instant active_at_ = 0;
    arbiter::instant carrier_lost_ = arbiter::never;
    unsigned mismatches_ = 0;                            // examinations in a row
    std::map<std::string, unsigned> restarts_;           // by step
    std::pair<arbiter::instant, std::time_t> attempt_{}; // the last one named, on both clocks
    bool wants_reload_ = false;
};

} // namespace lockstep::probes
