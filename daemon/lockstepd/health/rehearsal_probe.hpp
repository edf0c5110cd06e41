// Starts the rehearsals that are due on this node, and reports their results. They run as a unit of
// their own, and lockstep-rehearse keeps their files, so the daemon waits for neither.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>

#include "daemon/lockstepd/health/pacemaker_probe.hpp"
#include "daemon/resource/local_resources.hpp"
#include "daemon/services/rehearsal/record.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::probes {

class rehearsal_probe {
public:
    rehearsal_probe(qb_loop_t* loop, const daemon::local_resources& resources,
                    const pacemaker_probe& pacemaker, std::string state_directory);

    void poll();
    // After the outlooks of `own` were filled in.
    void add_to(supervision::node_health& own) const;

private:
    bool may_rehearse(const daemon::local_resource& resource) const;
    bool is_obsolete(const std::string& name, const rehearsal::record& kept);
    void load(const std::vector<std::string>& obsolete);
    void start_next();

    const daemon::local_resources& resources_;
    const pacemaker_probe& pacemaker_;
    const std::string state_directory_;
    std::optional<rehearsal::records> records_;
    std::filesystem::file_time_type loaded_mark_;
    std::set<std::string> known_; // resources with a record that this daemon has served
    std::map<std::string, arbiter::instant> not_before_; // of those that may be rehearsed
    bool is_busy_ = false;
    services::program_slot slot_;
};

} // namespace lockstep::probes
