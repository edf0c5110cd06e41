// Checks regularly whether this node could take over each resource for which it is a standby.
//
// One check runs at a time. Repeated checks pause nine times as long as they took, so that they
// use at most a tenth of a processor however many resources there are.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/lockstepd/health/pacemaker_probe.hpp"
#include "daemon/resource/local_resources.hpp"
#include "daemon/services/steps/step_check.hpp"
#include "daemon/supervision/messages.hpp"

namespace lockstep::probes {

class takeover_probe {
public:
    // `front_end_of` gives the front end that a promotion would use; empty if that is not known.
    takeover_probe(qb_loop_t* loop, const daemon::local_resources& resources,
                   const pacemaker_probe& pacemaker,
                   std::function<std::string(const std::string&)> front_end_of);

    // Notes what the services of another node take from it. True: that has changed.
    bool peer_reported(const supervision::node_health& what);
    // Starts a check if one is due.
    void poll();
    // A check with the present services and needs has ended since this node was last Primary.
    bool is_checked(const daemon::local_resource& resource) const;
    std::vector<supervision::fault> faults() const;

private:
    struct obstacle {
        std::string text;
        bool is_slow_check = false; // nothing is known to be missing
        bool is_of_agent = false;   // the text quotes what an agent has printed
    };
    struct finding {
        std::vector<services::service_step> steps;
        std::set<std::string> needs;
        std::vector<obstacle> obstacles{};
        arbiter::instant due_at = 0;
        bool is_undecided = false;
    };
    struct running_check {
        std::string resource;
        finding so_far;
        std::size_t next_step = 0;
        arbiter::instant began = 0;
        bool has_checked_needs = false;
    };

    std::span<const services::service_step> steps_of(const daemon::local_resource& resource) const;
    const finding* finding_of(const daemon::local_resource& resource) const;
    const daemon::local_resource* next_due() const;
    const std::set<std::string>& needs_of(const daemon::local_resource& resource) const;
    void go_on();
    void check_needs();
    void note(const std::string& reason, bool is_slow_check = false);
    void end_check();
    arbiter::instant now() const { return daemon::boot_time(); }

    const daemon::local_resources& resources_;
    const pacemaker_probe& pacemaker_;
    const std::function<std::string(const std::string&)> front_end_of_;
    std::map<std::string, finding> findings_;
    std::map<std::string, std::set<std::string>> needs_; // as a Primary has last reported them
    std::optional<running_check> running_;
    arbiter::instant pause_until_ = 0;
    services::program_slot slot_;
    daemon::loop_timer next_;
};

} // namespace lockstep::probes
