// Keeps the forecasts of Pacemaker's scheduler for this node's resources up to date.
//
// It polls the version of the CIB, which also shows a Pacemaker that hangs. The scheduler runs only
// after a change, and once a minute for rules that depend on the time.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "agent/status/pacemaker_forecast.hpp"
#include "daemon/config/service_settings.hpp"
#include "daemon/lockstepd/health/cib_file_watch.hpp"
#include "daemon/services/steps/program_slot.hpp"

namespace lockstep::probes {

class pacemaker_probe {
public:
    struct hooks {
        // The input of lockstep-forecast. While it is empty, Pacemaker is not asked at all.
        std::function<std::string()> question;
        std::function<void()> changed;
    };

    pacemaker_probe(qb_loop_t* loop, std::string node, hooks calls);

    status::pacemaker_forecast forecast_of(const std::string& resource) const;
    // By the last forecast for the present configuration, even if Pacemaker's status has changed.
    bool is_managed(const std::string& resource) const;
    // The resources that Pacemaker would have to start here in a takeover.
    std::span<const services::service_step> steps_of(const std::string& resource) const;
    services::service_declarations declarations_of(const std::string& resource) const;
    // The hosts that Pacemaker's fence agents connect to, each with the name of a device.
    const std::map<std::string, std::string>& fencing_hosts() const { return fencing_hosts_; }
    // Tells Pacemaker that the replica here has failed, so that it need not wait for a monitor.
    void report_failure(const std::string& resource);

private:
    using clock = std::chrono::steady_clock;

    void poll();
    void version_read(const services::program_slot::program_end& end);
    void simulate(const std::string& version);
    void end_round(const std::string& problem);
    void configuration_written();

    qb_loop_t* const loop_;
    const std::string node_;
    const hooks calls_;
    std::map<std::string, status::pacemaker_forecast> forecasts_;
    std::map<std::string, std::vector<services::service_step>> steps_;
    std::map<std::string, services::service_declarations> declarations_;
    std::map<std::string, std::string> fencing_hosts_;
    std::string basis_; // the version and the question that they are for
    std::string problem_;
    clock::time_point simulated_at_;
    std::optional<clock::time_point> outdated_from_; // a simulation of a change is under way
    services::program_slot slot_;
    std::map<std::string, services::program_slot> failure_reports_;
    daemon::loop_timer poll_;
    cib_file_watch writes_;
};

} // namespace lockstep::probes
